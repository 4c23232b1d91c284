/** What other packages of Caucus need from this one. It is not offered, and may change. */

export { type JwtKey, parseJwtKeys } from "./credentials/jwt-keys.ts";
export { type Claims, type LoginRules, verifyLogin } from "./credentials/login-jwt.ts";
export { bcryptProblem, hashPassword, isPasswordOf } from "./credentials/password.ts";
export { createSignInToken, readSignInToken } from "./credentials/sign-in-token.ts";
