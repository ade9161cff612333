// Puts the verdict on a change into sentences. Events, the terminal, `top` and the console all use the same text.

import type { Counts, ErrorCause } from '#proxy/common/contract/reports/host-traffic.ts';
import { counted, someOf } from '#proxy/common/primitives/text/wording.ts';
import { keyOf, type ObjectKey, titleOf } from '#operator/resources/object.ts';
import type { Blame, Change, Summary } from './change.ts';
import { type HostWatch, shareOf, thresholds } from './host-watch.ts';

/**
 * `mayRead` says whether the reader may see an object. The text names neither forbidden objects nor their hosts and
 * filters.
 */
export function verdictText(change: Change, now: number, mayRead: (object: ObjectKey) => boolean = () => true): string {
  const hostOf = ({ effect: { name, routedBy } }: HostWatch): string => {
    if (!routedBy.some(mayRead)) return 'the requests to a host';
    return name.startsWith('*:') ? `the requests to port ${name.slice(2)}` : name;
  };
  if (change.blame !== null) return badText(change, change.blame, { now, mayRead, host: hostOf(change.blame.watch) });
  if (change.hostCount === 0) return 'The change concerns no HTTP host, so there is no traffic to judge it by.';
  if (change.verdict === 'watching') return `The traffic of ${counted(change.hostCount, 'host')} is being watched.`;
  if (change.summary === null) return 'Too many hosts were being watched already, so the change was not judged.';
  if (!change.lacksProxies && change.summary.outcome === 'good' && change.unwatchedHosts > 0)
    return `The change cannot be judged, because there was no room to watch ${change.unwatchedHosts} of its ${counted(change.hostCount, 'host')}. Errors did not rise on the others.`;
  if (!change.lacksProxies) return summaryText(change, change.summary, hostOf(change.summary.watch));
  return change.questions.hasOlderProxy
    ? 'The change cannot be judged, because a proxy is too old to count requests by host. Upgrade all proxies.'
    : 'The change cannot be judged, because not all proxies reported their requests.';
}

/**
 * Anyone with access to the namespace can read an Event, so the text names no host that only other namespaces route.
 */
export function eventText(change: Change, now: number): string {
  return verdictText(change, now, ({ namespace }) => namespace === change.namespace);
}

interface Reading {
  readonly now: number;
  readonly mayRead: (object: ObjectKey) => boolean;
  readonly host: string;
}

function badText(change: Change, { watch, edit, endpointsOf, moreHosts }: Blame, reading: Reading): string {
  const { now, mayRead, host } = reading;
  const { before, after, causes, effect } = watch;
  const subject = mayRead(edit) ? titleOf(edit) : `a ${edit.kind}`;
  const verb = edit.action === 'changed' ? 'changed' : `was ${edit.action}`;
  const seconds = Math.round((now - change.editedAt) / 1000);
  const ago = seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
  const cause = causes.find(({ count }) => count * 2 > after.errors);
  const share = `${percent({ ...after, errors: cause?.count ?? after.errors })} of ${host}`;
  // A filter that the change has not touched may belong to another namespace.
  const editor = effect.editedBy.get(cause?.pipeline ?? '');
  const isOwn = editor !== undefined && keyOf(editor) === keyOf(edit) && mayRead(edit);
  // The filters of an Ingress are generated from its annotations, so their names mean nothing to its author.
  const ownFilter = edit.kind === 'Ingress' ? 'the gateway' : `its filter \`${cause?.filter}\``;
  const filter = isOwn ? ownFilter : 'a filter';
  const opening = change.isProblem ? `Since ${subject} ${verb} ${ago} ago` : `After ${subject} ${verb}`;
  const services = endpointsOf.map((one) =>
    mayRead(one) && one.namespace === change.namespace ? titleOf(one) : 'a backend',
  );
  const sentences = [
    `${opening}, ${symptomOf(cause, { share, filter, isPast: !change.isProblem })}; before, ${percent(before)}.`,
    moreHosts > 0 && `Errors also rose on ${counted(moreHosts, 'other host')}.`,
    services.length > 0 &&
      `The endpoints of ${someOf([...new Set(services)], 3).join(', ')} changed at the same time, and may be the cause.`,
    watch.hasRecovered && 'The errors have stopped.',
  ];
  return sentences.filter((sentence) => sentence !== false).join(' ');
}

function symptomOf(cause: ErrorCause | undefined, words: { share: string; filter: string; isPast: boolean }): string {
  const { share, filter, isPast } = words;
  const get = isPast ? 'got' : 'get';
  if (cause === undefined) return `${share} ${get} errors`;
  const { status, error } = cause;
  if (cause.filter !== '' && status < 500) return `${filter} ${isPast ? 'refused' : 'refuses'} ${share}`;
  if (cause.filter !== '') return `${share} ${get} status ${status} from ${filter}`;
  if (error === 'NoRoute') return `${share} ${isPast ? 'matched' : 'match'} no route`;
  if (error !== '') return `${share} ${get} ${status < 400 ? 'no complete response' : `status ${status}`} (${error})`;
  return `${share} ${get} ${status < 400 ? 'a gRPC error' : `status ${status}`} from the backend`;
}

function summaryText({ hostCount }: Change, { outcome, watch, goodHosts }: Summary, host: string): string {
  const { before, after } = watch;
  const past = before.requests === 0 ? 'it had no requests before' : `before, ${percent(before)}`;
  const figures = `${percent(after)} of ${host} got errors, in ${counted(after.requests, 'request')}; ${past}.`;
  const skipped = hostCount - goodHosts;
  switch (outcome) {
    case 'good':
      return `Errors did not rise: ${figures}${skipped === 0 ? '' : ` Not judged, for too few counted requests: ${counted(skipped, 'other host')}.`}`;
    case 'tooFew':
      return `There were too few requests to judge the change: ${after.requests} on the busiest host, and ${thresholds.minRequests} are needed.`;
    case 'failing':
      return `The change cannot be judged, because the requests already failed: ${figures}`;
    case 'unexplained':
      return `It is not certain that the change caused the errors: ${figures}`;
    case 'silent':
      return `The change cannot be judged, because the traffic of ${host} nearly stopped. Check certificates and ports.`;
    default:
      return outcome satisfies never;
  }
}

function percent(counts: Counts): string {
  const value = 100 * shareOf(counts);
  return `${Number(value.toFixed(value >= 10 && value <= 99 ? 0 : 1))} %`;
}
