export { issueInChain } from "./certificate-chains.ts";
export { type HttpsAnswer, type HttpsOptions, requestHttps } from "./https-request.ts";
export { JwtIssuer } from "./jwt-issuer.ts";
export { certificateFor } from "./test-certificates.ts";
