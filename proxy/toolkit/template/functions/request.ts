// Functions that Easegress adds for requests and logging.

import { Fault } from '../errors.ts';
import { sprint } from '../formats/format.ts';
import { host } from '../limits.ts';
import { GoObject } from '../values.ts';
import { func, type Functions } from './define.ts';

export const requestFunctions: Functions = {
  header: func(
    ['header', 'string'],
    (fields, name) => fields.methods.get('Get')?.read(fields as never, name as never) ?? '',
  ),
  username: func(['any'], (request) => {
    const member = request instanceof GoObject ? request.members.get('username') : undefined;
    if (member === undefined) throw new Fault('`username` takes a request, as in `username .req`');
    return member.read(request as never);
  }),
  host: func(['string'], (address) => splitHostPort(address)[0]),
  port: func(['string'], (address) => splitHostPort(address)[1]),
  log: func(['string', 'string'], (level, text) => {
    const known = level.toLowerCase();
    if (['debug', 'info', 'warn', 'error'].includes(known)) host().log(known, text);
    return '';
  }),
  panic: func(['any'], (value) => {
    throw new Fault(sprint(value));
  }),
};

/** Both are empty if there is no port, as in Go. */
function splitHostPort(address: string): [host: string, port: string] {
  const [, bracketed, name, port] = /^(?:\[([^[\]]*)\]|([^[\]:]*)):([^[\]:]*)$/.exec(address) ?? [];
  return port === undefined ? ['', ''] : [bracketed ?? name ?? '', port];
}
