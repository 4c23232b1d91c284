import { scaled } from "@caucus/base/testing/internal";
import { testRandomRequests } from "./openapi-property.ts";

testRandomRequests(scaled(60, 12));
