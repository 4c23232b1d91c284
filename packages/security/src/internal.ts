/** What other packages of Caucus need from this one. It is not offered, and may change. */
export { bcryptProblem, hashPassword, isPasswordOf } from "./credentials/password.ts";
export { createSignInToken, readSignInToken } from "./credentials/sign-in-token.ts";
