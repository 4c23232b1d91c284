import { scaled } from "@caucus/base/testing";
import { testRandomRequests } from "./openapi-property.ts";

testRandomRequests(scaled(60, 12));
