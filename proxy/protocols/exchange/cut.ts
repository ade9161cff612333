// Counts of what a drain aborted at its deadline: connections, and their unfinished requests and tunnels.

export interface Cut {
  connections: number;
  requests: number;
  tunnels: number;
}

export function nothingCut(): Cut {
  return { connections: 0, requests: 0, tunnels: 0 };
}

/** Sums the counts of several ports or threads. */
export function sumOfCuts(cuts: readonly Cut[]): Cut {
  const sum = nothingCut();
  for (const { connections, requests, tunnels } of cuts) {
    sum.connections += connections;
    sum.requests += requests;
    sum.tunnels += tunnels;
  }
  return sum;
}
