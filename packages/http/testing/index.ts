export { EventSource } from "./event-source.ts";
export type { FakeKvService } from "./fake-kv-service.ts";
export { createFakeKvService } from "./fake-kv-service.ts";
export { type SentEvent, SentEventReader } from "./sent-events.ts";
