export { type HttpsAnswer, type HttpsOptions, requestHttps } from "./https-request.ts";
export { certificateFor } from "./test-certificates.ts";
