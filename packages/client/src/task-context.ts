// The entry point `@acme/client/task-context`, for tasks that need their context without loading the client.
export * from "@acme/calls/task-context";
