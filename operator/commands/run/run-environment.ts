// Interactive defaults for `easegress run`: readable logs, and a shutdown that does not wait for load balancers. Flags
// and environment variables override them.

type Environment = Readonly<Record<string, string | undefined>>;

export const atTerminal = 'In a terminal the defaults are --log-format text and --grace 0s.';

export function runEnvironment(env: Environment, { isTTY }: { readonly isTTY?: boolean }): Environment {
  return isTTY === true ? { EASEGRESS_LOG_FORMAT: 'text', EASEGRESS_GRACE: '0s', ...env } : env;
}
