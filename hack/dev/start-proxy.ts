// Runs a proxy for `npm start`, and exits when the parent process is gone for whatever reason. It detects that by the
// end of a pipe to which the parent never writes.

process.stdin.on('close', () => process.kill(process.pid, 'SIGTERM'));
process.stdin.resume();
// The pipe must not keep the process alive.
if ('unref' in process.stdin && typeof process.stdin.unref === 'function') process.stdin.unref();
await import('#operator/cli.ts');
