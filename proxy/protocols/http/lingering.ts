// Lingering close: after the last response, the proxy keeps reading for a while. If it closed the connection while the
// client is sending, the kernel would reset it, and the client might lose the response (RFC 9112 9.6).

/** As in nginx and Apache: 30 seconds in total, and five seconds without data. */
const maxPeriods = 30;
const maxSilentPeriods = 5;

export class LingeringClose {
  private periods = 0;
  private silent = 0;
  private seen = 0;

  /** Called after each `lingerTimeout` with the bytes so far. A silent client gets more time only mid-request. */
  goesOn(bytes: number, inRequest: boolean): boolean {
    this.silent = bytes > this.seen ? 0 : this.silent + 1;
    this.seen = bytes;
    return ++this.periods < maxPeriods && this.silent < (inRequest ? maxSilentPeriods : 1);
  }
}
