// The open streams of a connection, by ID.
//
// A Map would be slower. When keys come and go, V8 keeps replacing its hash table, and each discarded table in the old
// generation retains its streams, with their requests, until the next full collection.

export class StreamTable<S extends { readonly id: number }> {
  /** Sorted by ID. */
  private readonly streams: S[] = [];

  get size(): number {
    return this.streams.length;
  }

  get(id: number): S | undefined {
    const stream = this.streams.at(this.indexFrom(id));
    return stream?.id === id ? stream : undefined;
  }

  /** The ID must be higher than all earlier ones, as RFC 9113 5.1.1 requires. */
  add(stream: S): void {
    this.streams.push(stream);
  }

  delete(id: number): void {
    const index = this.indexFrom(id);
    if (this.streams.at(index)?.id === id) this.streams.splice(index, 1);
  }

  /** As with a Map, streams may be added and deleted during the iteration. */
  *values(): Generator<S, void> {
    for (let index = 0; index < this.streams.length;) {
      const stream = this.streams[index] as S;
      yield stream;
      index = this.streams.at(index) === stream ? index + 1 : this.indexFrom(stream.id + 1);
    }
  }

  /** Returns the index of the first stream with at least this ID, or `size`. */
  private indexFrom(id: number): number {
    let low = 0;
    let high = this.streams.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.streams[middle] as S).id < id) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
