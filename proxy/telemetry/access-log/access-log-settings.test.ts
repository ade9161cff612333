import { describe, expect, it } from 'vitest';
import { readProxySettings } from '#proxy/settings.ts';
import { accessLogSettings, checkAccessLog } from './access-log-settings.ts';

const read = (...flags: string[]) => accessLogSettings(readProxySettings(flags, {}));
const otlp = '--access-log-otlp=http://collector.test:4317';

describe('the flags of the access log', () => {
  it.each([
    [[], 'logged'],
    [['--log-format=text'], 'text'],
    [['--access-log=a.log'], 'text'],
    [['--access-log-template={{Method}}'], 'text'],
    [['--access-log=a.log', '--access-log-fields=a=b'], 'logged'],
  ])('%j select the format %s', (flags, format) => {
    expect(read(...flags).accessLogFormat).toBe(format);
  });

  it('are accepted in the forms that people commonly write', () => {
    const { defaults, otlp: target } = read(
      '--access-log-fields=a={{Host}},{{Path}}, b=x=y',
      '--access-log-keep-statuses=429, 5XX,400-404',
      '--access-log-otlp-headers=Authorization=Basic%20YQ==, b=c',
      otlp,
    ).accessLogTuning;
    expect(defaults.fields).toEqual({ a: '{{Host}},{{Path}}', b: 'x=y' });
    expect(defaults.keepStatuses?.map(({ from, to }) => `${from}-${to}`)).toEqual(['429-429', '500-599', '400-404']);
    expect(target?.collector).toMatchObject({ protocol: 'grpc', headers: { authorization: 'Basic YQ==', b: 'c' } });
  });

  it.each([
    [['--access-log-sample-rate=10'], '"10" is invalid; expected a number from 0 to 1'],
    [['--access-log-keep-statuses=errors'], 'a class such as `5xx`'],
    [['--access-log-keep-slower-than=5'], 'a duration such as 500ms'],
    [['--access-log-template={{Methd}}'], 'did you mean `{{Method}}`?'],
    [['--access-log-template={{ReqHeader "A"}}'], 'write `{{Method}}` or `{{ReqHeader.NAME}}`'],
    [['--access-log-template=a', '--access-log-format=json'], 'has no effect with --access-log-format json'],
    [['--access-log-fields=a=b', '--access-log-format=text'], 'has no effect on text lines'],
    [['--access-log-fields=url.path=b'], 'field url.path: the name is reserved'],
    [['--access-log-fields=tenant'], 'pairs such as'],
    [['--access-log-max-size=1'], 'needs a file, but --access-log is stdout'],
    [['--access-log-max-files=1'], 'no effect without --access-log-max-size'],
    [['--access-log-otlp-protocol=grpc'], 'no effect without --access-log-otlp'],
    [['--access-log-otlp=collector:4318'], 'expected a URL with http://'],
  ])('%j are refused with a remedy', (flags, message) => {
    expect(() => read(...flags)).toThrow(message);
  });

  it.each([[[otlp, '--access-log-otlp-headers=Bearer canary']], [['--access-log-otlp=http://a:canary@b.test']]])(
    '%j are refused without showing the secret',
    (flags) => {
      expect(() => read(...flags)).toThrow(/^--access-log-otlp(?!.*canary)/);
    },
  );

  it('refuse to rotate a device', () => {
    const { accessLogTuning } = read('--access-log=/dev/null', '--access-log-max-size=1');
    expect(() => checkAccessLog('/dev/null', accessLogTuning)).toThrow('cannot be rotated');
  });
});
