// What a data thread tells the main thread about a WaitingRoom's sale. The counts are those of the whole fleet.

export interface SaleCounts {
  /** The namespace and the name of the sale. */
  readonly sale: string;
  readonly waiting: number;
  /** Customers whose session lasts. */
  readonly admitted: number;
  /** Null for a sale without `places`. */
  readonly left: number | null;
}
