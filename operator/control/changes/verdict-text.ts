// Puts the verdict on a change into sentences. Events, the terminal, `top` and the console all use the same text.

import type { Counts, ErrorCause } from '#proxy/common/contract/reports/host-traffic.ts';
import { counted, someOf, truncated } from '#proxy/common/primitives/text/wording.ts';
import { keyOf, type ObjectKey, titleOf } from '#operator/resources/object.ts';
import type { Blame, Change, Summary } from './change.ts';
import { type HostWatch, thresholds } from './host-watch.ts';
import { minRise, shareOf } from './timeline.ts';

const maxPathLength = 100;

/**
 * `mayRead` says whether the reader may see an object. The text names neither forbidden objects nor their hosts and
 * filters.
 */
export function verdictText(change: Change, now: number, mayRead: (object: ObjectKey) => boolean = () => true): string {
  const hostOf = ({ effect: { name, routedBy }, route, isPartOfHost }: HostWatch): string => {
    if (!routedBy.some(mayRead)) return 'the requests to a host';
    const port = name.startsWith('*:') ? `port ${name.slice(2)}` : '';
    if (route === null || !isPartOfHost) return port === '' ? name : `the requests to ${port}`;
    const which = route.routedBy.every(mayRead) ? `the route ${truncated(route.path, maxPathLength)}` : 'a route';
    return `the requests to ${which} of ${port || name}`;
  };
  if (change.blame !== null) return badText(change, change.blame, { now, mayRead, host: hostOf(change.blame.watch) });
  if (change.isUnexamined)
    return "The change could not be examined because of an internal error. The operator's log has the details.";
  if (change.hostCount === 0) return 'The change concerns no HTTP host, so there is no traffic to judge it by.';
  if (change.verdict === 'watching') return `The traffic of ${counted(change.hostCount, 'host')} is being watched.`;
  if (change.summary === null) return 'Too many hosts were being watched already, so the change was not judged.';
  if (!change.lacksProxies && change.summary.outcome === 'good' && change.unwatchedHosts > 0)
    return `The change cannot be judged, because there was no room to watch ${change.unwatchedHosts} of its ${counted(change.hostCount, 'host')}. Errors did not rise on the others.`;
  if (!change.lacksProxies) return summaryText(change, change.summary, hostOf(change.summary.watch));
  return 'The change cannot be judged, because not all proxies reported their requests.';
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
  // The causes may include a few requests that began too early to be judged, so only their proportions count.
  const explained = Math.max(
    after.errors,
    causes.reduce((sum, { count }) => sum + count, 0),
  );
  const cause = causes.find(({ count }) => count * 2 > explained);
  const share = `${percent({ ...after, errors: (after.errors * (cause?.count ?? explained)) / explained })} of ${host}`;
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
  // The rate before the change covers all errors, so the sentence compares it with the rate of all errors.
  const total = share.startsWith(percent(after))
    ? ''
    : `, and ${percent(after)} ${change.isProblem ? 'get' : 'got'} an error of any kind`;
  const sentences = [
    `${opening}, ${symptomOf(cause, { share, filter, isPast: !change.isProblem })}${total}; before, ${percent(before)}.`,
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
  if (cause.isHidden === true)
    return `a call to a backend ${isPast ? 'failed' : 'fails'} for ${share}, unnoticed by the clients`;
  const { status, error } = cause;
  if (cause.filter !== '' && status < 500) return `${filter} ${isPast ? 'refused' : 'refuses'} ${share}`;
  if (cause.filter !== '') return `${share} ${get} status ${status} from ${filter}`;
  if (error === 'NoRoute') return `${share} ${isPast ? 'matched' : 'match'} no route`;
  if (error !== '') return `${share} ${get} ${status < 400 ? 'no complete response' : `status ${status}`} (${error})`;
  return `${share} ${get} ${status < 400 ? 'a gRPC error' : `status ${status}`} from the backend`;
}

function summaryText({ hostCount }: Change, summary: Summary, host: string): string {
  const { outcome, watch, goodHosts, quietRoutes } = summary;
  const { before, after } = watch;
  const usual = before.requests === 0 ? 'it had no requests before' : `before, ${percent(before)}`;
  const past = (outcome === 'good' ? repairedErrors(watch) : null) ?? usual;
  const figures = `${percent(after)} of ${host} got errors, in ${counted(after.requests, 'request')}; ${past}.`;
  const skipped = [
    ...(hostCount === goodHosts ? [] : [counted(hostCount - goodHosts, 'other host')]),
    ...(quietRoutes === 0 ? [] : [counted(quietRoutes, 'edited route')]),
  ].join(' and ');
  const busiest = `the busiest ${watch.route === null ? 'host' : 'edited route'}`;
  const cached = after.cached === 0 ? '' : ' Responses from a cache do not count.';
  const isRateHigher = shareOf(after) > shareOf(before) && percent(after) !== percent(before);
  switch (outcome) {
    case 'good':
      return `${isRateHigher ? 'Errors rose too little to count' : 'Errors did not rise'}: ${figures}${skipped === '' ? '' : ` Not judged, for too few counted requests: ${skipped}.`}`;
    case 'tooFew':
      return `There were too few requests to judge the change: ${watch.answered} on ${busiest}, and ${thresholds.minRequests} are needed.${cached}`;
    case 'failing':
      return `The change cannot be judged, because the requests already failed: ${figures}`;
    case 'unexplained':
      return `It is not certain that the change caused the errors: ${figures}${cached}`;
    case 'stranded':
      return `Clients of a removed route may be among those that get errors: ${figures}`;
    case 'unanswered':
      return `The change cannot be judged, because ${percent({ ...after, errors: after.abandoned + after.open })} of ${host} got no response: the requests are still waiting, or their clients gave up.`;
    case 'silent':
      return `The change cannot be judged, because the traffic of ${host} nearly stopped. Check certificates and ports.`;
    default:
      return outcome satisfies never;
  }
}

/** The requests for a wrong path reach no route, so only the counts of the host show what its repair has ended. */
function repairedErrors({ host, baseline, before, isPartOfHost }: HostWatch): string | null {
  const last = (host?.baseline ?? baseline).shortlyBefore;
  const mayBeOfOtherRoutes = isPartOfHost && baseline.shortlyBefore.errors < baseline.shortlyBefore.requests;
  if (mayBeOfOtherRoutes || shareOf(last) < shareOf(before) + minRise) return null;
  return `just before, ${percent(last)}${isPartOfHost ? ' of the whole host' : ''}`;
}

function percent(counts: Counts): string {
  const value = 100 * shareOf(counts);
  return `${Number(value.toFixed(value >= 10 && value <= 99 ? 0 : 1))} %`;
}
