export { JwtIssuer } from "./jwt-issuer.ts";
