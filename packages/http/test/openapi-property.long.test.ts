import { testRandomRequests } from "./openapi-property.ts";

testRandomRequests(60);
