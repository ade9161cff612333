// The small parts that all views are made of.

import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';
import type { Coverage, Health, ObjectRef, ObjectRow } from '#operator/admin/console/api.ts';
import { plural, qualifiedName, type Tone } from '../format.ts';
import { linkTo, objectLink } from '../state/address.ts';
import { isTemporary, type Reading } from '../state/use-read.ts';

interface Titled {
  readonly title: string;
  readonly children?: ComponentChildren;
}

export function Heading({ title, about, children }: Titled & { readonly about: ComponentChildren }) {
  useEffect(() => void (document.title = `${title} · Easegress`), [title]);
  return (
    <div class="heading">
      <div>
        <h1>{title}</h1>
        <p>{about}</p>
      </div>
      <div class="actions">{children}</div>
    </div>
  );
}

export function Card({ title, aside, children }: Titled & { readonly aside?: ComponentChildren }) {
  return (
    <section class="card">
      <header>
        <h2>{title}</h2>
        <div class="muted">{aside}</div>
      </header>
      {children}
    </section>
  );
}

export function Empty({ title, children }: Titled) {
  return (
    <div class="empty">
      <p class="empty-title">{title}</p>
      {children}
    </div>
  );
}

interface Toned {
  readonly tone: Tone | Health | 'info' | 'refused';
  readonly children: ComponentChildren;
}

export function Badge({ tone, children }: Toned) {
  return <span class={`badge ${tone}`}>{children}</span>;
}

export function Notice({ tone, children }: Toned) {
  return (
    <div class={`notice ${tone}`} role="status">
      {children}
    </div>
  );
}

export const healthNames: Readonly<Record<Health, string>> = {
  error: 'Error',
  warning: 'Warning',
  pending: 'Pending',
  ok: 'OK',
};

export function HealthBadge({ health, label }: Pick<ObjectRow, 'health' | 'label'>) {
  return <Badge tone={label === undefined ? health : 'idle'}>{label ?? healthNames[health]}</Badge>;
}

export function StatusCode({ status }: { readonly status: number }) {
  const tone = status >= 500 ? 'error' : status >= 400 ? 'refused' : status === 0 ? 'idle' : 'ok';
  return <Badge tone={tone}>{status === 0 ? 'none' : status}</Badge>;
}

export function ObjectLink({ object }: { readonly object: ObjectRef | null }) {
  if (object === null) return <span class="muted">–</span>;
  return (
    <a href={objectLink(object)}>
      <span class="muted">{object.kind}</span> <Wrapping text={qualifiedName(object)} />
    </a>
  );
}

/** Messages put field names and commands in backticks. */
export function Prose({ text }: { readonly text: string }) {
  return <>{text.split(/`([^`]+)`/).map((part, index) => (index % 2 === 1 ? <code>{part}</code> : part))}</>;
}

/** Hosts and paths. If they do not fit, they wrap before a dot, a colon or a slash, and not in mid-word. */
export function Wrapping({ text }: { readonly text: string }) {
  return (
    <>
      {text.split(/(?=[.:/])/).map((part) => (
        <>
          <wbr />
          {part}
        </>
      ))}
    </>
  );
}

/** Shows the value once there is one, and says why it is missing or stale. */
export function Loaded<Value>(props: {
  readonly reading: Reading<Value>;
  readonly children: (value: Value) => ComponentChildren;
}) {
  const { value, fault } = props.reading;
  return (
    <>
      {fault !== null && (
        <Notice tone={isTemporary(fault) ? 'warning' : 'error'}>
          <Prose text={fault.message} /> {value !== null && 'This view may be out of date.'}
        </Notice>
      )}
      {value !== null && props.children(value)}
      {value === null && fault === null && <p class="loading">Loading…</p>}
    </>
  );
}

export function CoverageNotice({ coverage: { answered, missing } }: { readonly coverage: Coverage }) {
  const [first] = missing;
  if (first === undefined && answered > 0) return null;
  return (
    <Notice tone="warning">
      {first === undefined
        ? 'No proxy is connected, so there is no traffic to show.'
        : `This view is incomplete: ${plural(missing.length, 'proxy', 'proxies')} did not answer (${first.proxy}: ${first.reason}).`}{' '}
      <a href={linkTo('proxies')}>See the proxies</a>
    </Notice>
  );
}

/** A region that scrolls must be reachable by keyboard. */
export function Scroller({ title, children }: Titled) {
  return (
    <div class="scroller" role="group" aria-label={title} tabIndex={0}>
      {children}
    </div>
  );
}

export function Facts({ facts }: { readonly facts: readonly (readonly [string, ComponentChildren])[] }) {
  return (
    <dl class="facts">
      {facts
        .filter(([, value]) => value !== '')
        .map(([name, value]) => (
          <div>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
    </dl>
  );
}
