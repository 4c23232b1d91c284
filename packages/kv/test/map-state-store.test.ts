import { testStateStore } from "../testing/state-store-conformance.ts";
import { harnessOf, MapStateStore } from "./map-state-store.ts";

testStateStore("the map of the tests", () => harnessOf(new MapStateStore()));
