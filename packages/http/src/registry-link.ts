export { RegistryLink } from "./deprecated.ts";
