// Lists the settings of a run by their means, best first, and then those that cannot be ranked, with the reason.
// Which end is best is shown in a menu. Until that is known, the list has an order but no ranks.
import { useMemo, useState } from "preact/hooks";
import { count, number } from "../../shell/formats.js";
import { type Column, inputCondition } from "../run.js";
import { betterEndOf, type End, type Setting, sortSettings } from "./settings.js";

/** The number of settings that each part of the list has at first, and that each click adds. */
const [firstSettings, moreSettings] = [10, 100];

interface Props {
  readonly name: string;
  readonly inputs: readonly Column[];
  readonly settings: readonly Setting[];
}

export function Ranking({ name, inputs, settings }: Props) {
  const [choices, setChoices] = useState<ReadonlyMap<string, End>>(new Map());
  const best = choices.get(name) ?? betterEndOf(name);
  const { ranked, unranked } = useMemo(
    () => sortSettings(settings, best ?? "lowest"),
    [settings, best],
  );
  return (
    <div class="ranking">
      <label class="tools">
        The best mean {name} is
        <select
          aria-label="Best"
          value={best ?? ""}
          onChange={({ currentTarget }) =>
            setChoices(new Map(choices).set(name, currentTarget.value as End))
          }
        >
          {best === undefined && <option value="">not chosen; lowest first</option>}
          <option value="lowest">the lowest</option>
          <option value="highest">the highest</option>
        </select>
      </label>
      <table>
        <thead>
          <tr>
            <th class="rank">{best && "rank"}</th>
            <th>setting</th>
            <th class="mean">mean {name}</th>
          </tr>
        </thead>
        <Part inputs={inputs} settings={ranked} hasRanks={best !== undefined} />
        <Part
          inputs={inputs}
          settings={unranked}
          hasRanks={false}
          title={`Not ranked: ${count(unranked.length, "setting")} without a value for some calls`}
        />
      </table>
    </div>
  );
}

function Part(props: Omit<Props, "name"> & { hasRanks: boolean; title?: string }) {
  const { inputs, settings, hasRanks, title } = props;
  const [limit, setLimit] = useState(firstSettings);
  const listed = settings.slice(0, limit);
  if (listed.length === 0) return null;
  const range = [
    Math.min(...listed.map(({ low }) => low)),
    Math.max(...listed.map(({ high }) => high)),
  ] as const;
  // Equal means share a rank.
  const rankOf = ({ value }: Setting) => 1 + listed.findIndex((one) => one.value === value);
  return (
    <tbody>
      {title && (
        <tr>
          <th colSpan={3}>{title}</th>
        </tr>
      )}
      {listed.map((one) => (
        <tr key={one.at}>
          <td class="rank">{hasRanks && rankOf(one)}</td>
          <td class="setting">
            {inputs.map((column, at) => [
              <span key={column.name}>
                {inputCondition(column, one.at)}
                {at < inputs.length - 1 && ","}
              </span>,
              " ",
            ])}
          </td>
          <td class="mean" title={one.basis}>
            <div>
              <span>{one.text}</span>
              {one.isComplete ? (
                <Interval setting={one} range={range} />
              ) : (
                <span class="failed">* {one.basis}</span>
              )}
            </div>
          </td>
        </tr>
      ))}
      {settings.length > limit && (
        <tr>
          <td colSpan={3}>
            <button type="button" onClick={() => setLimit(limit + moreSettings)}>
              Show more ({number(settings.length - limit)} left)
            </button>
          </td>
        </tr>
      )}
    </tbody>
  );
}

/** Draws a mean and its interval on the linear scale of the listed settings, so that overlaps can be seen. */
function Interval(props: { setting: Setting; range: readonly [min: number, max: number] }) {
  const { low, value, high } = props.setting;
  const [min, max] = props.range;
  const place = (x: number) => `${max > min ? (100 * (x - min)) / (max - min) : 50}%`;
  return (
    <svg class="done" aria-hidden="true">
      <line x1={place(low)} x2={place(high)} y1="50%" y2="50%" />
      <circle cx={place(value)} cy="50%" r={3} />
    </svg>
  );
}
