/**
 * The range of `--hold-state-level`: from the level of the last release, to the
 * newest. Importing these numbers would make every command load the state machine.
 */
export const HELD_LEVELS = { min: 15, max: 16 } as const;
