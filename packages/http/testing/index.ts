export { EventSource } from "./event-source.ts";
export { createFakeKvService, type FakeKvService } from "./fake-kv-service.ts";
export { type SentEvent, SentEventReader } from "./sent-events.ts";
