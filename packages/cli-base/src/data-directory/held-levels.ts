/**
 * The range of `--hold-state-level`: from the level of the last release, to the
 * newest. Importing these numbers would make every command load the state machine.
 */
export const HELD_LEVELS = { min: 14, max: 15 } as const;
