// The node's errors, for the reader of a page.

/** Whether it names an option of the command line without giving the command. A form has no such option. */
export const namesFlag = (text: string): boolean => /(^|\s)--[a-z]/.test(text) && !/`|p2p_admin /.test(text);

/** The node writes "what has failed; what to do". Advice that applies only to the command line is left out. */
export const withoutFlagAdvice = (text: string): string => text.split('; ').filter((clause, at) => at === 0 || clause.includes('\n') || !namesFlag(clause)).join('; ');

/** What the codes mean, in Russian. The node writes English, which stays as it is; this stands beside it. */
export const russianErrors: Record<string, string> = {
  parse_error: 'Тело запроса — не JSON.',
  invalid_request: 'В запросе чего-то не хватает, или оно названо неверно.',
  method_not_found: 'У сервиса нет такого метода для вызова снаружи.',
  service_not_found: 'Ни на одном доступном узле нет такого сервиса.',
  invalid_params: 'Не все параметры верны.',
  internal: 'Сбой самого узла. Подробности — в его логе.',
  method_failed: 'Метод выполнился и закончился своей ошибкой.',
  unauthenticated: 'Нет токена, или он больше не действует.',
  forbidden: 'Роль или области токена этого не разрешают.',
  node_not_found: 'В кластере нет такого узла.',
  node_unreachable: 'С узлом нет связи. Метод мог и выполниться.',
  timeout: 'Метод не успел ответить вовремя. Он мог и выполниться.',
  overloaded: 'Узел перегружен. Повторите позже.',
  draining: 'Узел выведен и не принимает новых вызовов.',
  conflict: 'Это противоречит нынешнему состоянию.',
  too_large: 'Запрос или ответ слишком велик.',
  cancelled: 'Вызов отменён.',
  rate_limited: 'Слишком много запросов. Повторите позже.',
  unavailable: 'Сейчас это недоступно.',
  audit_unavailable: 'Журнал аудита не записывается, поэтому действие отклонено.',
  not_found: 'Объект не найден.',
};
