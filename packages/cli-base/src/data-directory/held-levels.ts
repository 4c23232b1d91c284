/**
 * The range of `--hold-state-level`: from the oldest level that a release has let users hold, to the
 * newest. Importing these numbers would make every command load the state machine.
 */
export const HELD_LEVELS = { min: 11, max: 15 } as const;
