// Authenticates HTTP requests. The token is accepted in a header or in the URL, where it can be exchanged
// for a cookie. Error messages never contain the token.
import { createHash, createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import { isIP } from "node:net";
import { assert } from "@acme/protocol";

/** The result of authenticating a request. */
type AccessDecision =
  | { type: "allowed" }
  /** The token was in the URL. A browser gets a cookie, and is redirected to the URL without it. */
  | { type: "entered"; cookie: string; search: string }
  | { type: "refused"; text: string };

const tokenHint =
  "Run `acme status NAME` (in an npm project: `npx @acme/acme status NAME`) where the cluster was started: " +
  "it prints the link with the token.\nPrograms send the token as `Authorization: Bearer TOKEN`.\n";

export class HttpAccess {
  readonly #tokenDigest: Buffer;
  readonly #cookieName: string;
  /**
   * The cookie does not reveal the token, because browsers send cookies to every port of a host. It is also
   * random, so that a leaked cookie does not work for the cluster's next scheduler, which has the same
   * token.
   */
  readonly #cookie: string;
  readonly #cookieDigest: Buffer;
  readonly #hostNames: ReadonlySet<string>;

  /** @param names - the host names under which browsers may reach this machine */
  constructor(token: string, names: readonly string[]) {
    assert(token.length >= 16, "a token of at least 16 characters");
    this.#tokenDigest = digest(token);
    this.#cookie = createHmac("sha256", token).update(randomBytes(32)).digest("base64url");
    this.#cookieDigest = digest(this.#cookie);
    // Derive the name from the token. Clusters tunneled to the same host then keep separate cookies, while
    // this cluster's next scheduler overwrites the old one.
    const name = createHmac("sha256", token).update("acme status cookie").digest("hex");
    this.#cookieName = `acme-${name.slice(0, 8)}`;
    this.#hostNames = new Set(["localhost", ...names].map((name) => name.toLowerCase()));
  }

  /**
   * Checks that a `Host` header names this machine, which prevents DNS rebinding. IP addresses are always
   * accepted, because they cannot be rebound.
   */
  isAllowedHost(header: string | undefined): boolean {
    const name = /^(\[[^\]]*\]|[^:]*)(?::\d*)?$/.exec(header ?? "")?.[1]?.replace(/^\[|\]$/g, "");
    return name !== undefined && (isIP(name) !== 0 || this.#hostNames.has(name.toLowerCase()));
  }

  authorize(headers: IncomingHttpHeaders, query: URLSearchParams): AccessDecision {
    const bearer = /^bearer +(\S+) *$/i.exec(headers.authorization ?? "")?.[1];
    if (bearer !== undefined) return this.#isToken(bearer) ? { type: "allowed" } : wrongToken;
    const queryToken = query.get("token");
    if (queryToken !== null)
      return this.#isToken(queryToken) ? this.#exchangeForCookie(query) : wrongToken;
    const cookie = readCookie(this.#cookieName, headers.cookie ?? "");
    if (cookie !== undefined && isEqualToken(digest(cookie), this.#cookieDigest)) {
      return { type: "allowed" };
    }
    return { type: "refused", text: `This page needs the cluster's token.\n${tokenHint}` };
  }

  #exchangeForCookie(query: URLSearchParams): AccessDecision {
    const otherParams = new URLSearchParams(query);
    otherParams.delete("token");
    const cookie = `${this.#cookieName}=${this.#cookie}; Path=/; HttpOnly; SameSite=Strict`;
    return { type: "entered", cookie, search: otherParams.size === 0 ? "" : `?${otherParams}` };
  }

  #isToken(text: string): boolean {
    return isEqualToken(digest(text), this.#tokenDigest);
  }
}

const wrongToken: AccessDecision = {
  type: "refused",
  text: `This is not the cluster's token.\n${tokenHint}`,
};

/** Digests have a fixed length, so comparing them does not even leak the token's length. */
const digest = (text: string): Buffer => createHash("sha256").update(text).digest();
const isEqualToken = (a: Buffer, b: Buffer): boolean => timingSafeEqual(a, b);

function readCookie(name: string, header: string): string | undefined {
  for (const pair of header.split(";")) {
    const [key, value] = pair.trim().split("=", 2);
    if (key === name) return value;
  }
  return undefined;
}
