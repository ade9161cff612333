/** A request that the console does not answer. The message is for the person, and includes the remedy. */
export class Refusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}
