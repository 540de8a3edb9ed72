// No URL can add to a request's head, no text can leave its code block, and no saved table or queue crashes the node.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "base/json/json.hpp"
#include "fleet/table_document.hpp"
#include "notify/delivery_order.hpp"
#include "notify/notify_table.hpp"
#include "notify/webhook.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace p2p;
  const std::string text(reinterpret_cast<const char*>(data), size);
  if (const auto hook = Webhook::parse(text);
      hook && (hook->server.host + hook->target).find_first_of(" \r\n") != std::string::npos)
    std::abort();
  const std::string answer =
      Webhook{.target = "/secret-token", .login = text.substr(0, 16)}
          .outcome_of(OutsideResponse{.status = 400, .body = text, .is_cut = size % 2 == 0})
          .answer;
  if (answer.contains("secret-token") || answer.find_first_of("\x1B\r\n") != std::string::npos) std::abort();
  if (inert_chat_text(text).find_first_of("<`") != std::string::npos) std::abort();
  if (const auto table = parse_table<NotifyTable>(text))
    (void)entries_of_table(serialise_table(*table), NotifyTable::rows());
  const SystemClock clock;
  NotifyLedger ledger(clock);
  (void)ledger.merge(json::parse(text).value_or(Value()));
  const NotifyOutbox outbox{ledger, "ops", MessageFormat::discord, "https://admin.example"};
  outbox.add("id", "failed", text, {}, {});
  DeliveryOrder order;
  for (int i = 0; i < 6 && !order.next(outbox).is_null(); ++i)
    order.finish(outbox, {fail(Errc::method_failed, "refused"), 400});
  (void)outbox.backlog();
  return 0;
}
