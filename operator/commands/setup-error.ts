/** A command cannot reach the gateway because of a mistake that a second try would meet again, such as a missing right. */
export class SetupError extends Error {}
