// The requests of a data thread that have not ended. Verdicts on changes need them, because a request that hangs would
// otherwise be missing from the counts. The list is linked through the requests themselves, so it allocates nothing.

/** Set if a request was already counted by host before it ended, and says whether its response had begun by then. */
export type Counted = 'open' | 'answered' | undefined;

/** A member of a ring. */
class Link {
  older: Link | null = null;
  newer: Link | null = null;

  unlink(): void {
    const { older, newer } = this;
    if (older === null || newer === null) return;
    older.newer = newer;
    newer.older = older;
    this.older = this.newer = null;
  }
}

export abstract class OpenRequest extends Link {
  counted: Counted = undefined;
  abstract readonly listener: { readonly name: string };
  abstract readonly exchange: { readonly startedAt: number };
  abstract readonly authority: string;
  /** Empty until the request has been routed. */
  abstract readonly owner: string;
  abstract readonly path: { readonly key: number } | null;
  /** The response has begun. */
  abstract readonly answered: boolean;

  /** The request stays in the list until unlink() is called. */
  constructor(list: OpenRequests | undefined) {
    super();
    list?.add(this);
  }
}

export class OpenRequests {
  private readonly head = new Link();

  constructor() {
    this.head.older = this.head.newer = this.head;
  }

  add(request: OpenRequest): void {
    const { head } = this;
    const { older } = head;
    request.older = older;
    request.newer = head;
    head.older = request;
    if (older !== null) older.newer = request;
  }

  /** The caller may unlink the request that it has just got. */
  *[Symbol.iterator](): Generator<OpenRequest> {
    for (let link = this.head.newer; link instanceof OpenRequest;) {
      const request = link;
      link = link.newer;
      yield request;
    }
  }
}
