/**
 * The range of `--hold-state-level`: from the level of the last release, to which the way back is
 * tested, to the newest. Importing these numbers would make every command load the state machine.
 */
export const HELD_LEVELS = { min: 11, max: 12 } as const;
