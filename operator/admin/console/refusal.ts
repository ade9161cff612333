/** A request that the console refuses. The message is meant for the user and includes the remedy. */
export class Refusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}
