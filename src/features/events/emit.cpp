#include "events/emit.hpp"

#include "base/json/json.hpp"
#include "model/error_table.hpp"
#include "model/event_name.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_event_bytes = 1024 * 1024;  // each subscriber gets a copy
constexpr std::size_t max_required = 100;
/// Handlers time out this long before the sender, which so gets the other outcomes. At most a quarter of its time.
constexpr std::int64_t reply_margin_ns = 250'000'000;

struct Emission {
  std::string name;
  Value data;
  Array required, deliveries;
  std::size_t waiting = 0;
  NodeMethods::Reply reply;
};

Result<void> read_emission(NodeMethods::Call& call, Emission& event) {
  const Value &name = call.params["name"], &require = call.params["require"];
  if (!name.is_string() || !is_emitted_name(name.as_string()))
    return fail(Errc::invalid_params, "name: expected " + std::string(emitted_name_rule));
  if (name.as_string().starts_with(call.service + '.'))
    return fail(Errc::invalid_params,
                "name: omit \"" + call.service + ".\", because the node adds the service's name");
  event.name = call.service + '.' + name.as_string();
  const auto is_service = [](const Value& each) {
    return each.is_string() && is_service_name(each.as_string());
  };
  if (require.is_array() && require.size() <= max_required &&
      std::ranges::all_of(require.as_array(), is_service))
    event.required = require.as_array();
  else if (!require.is_null())
    return fail(Errc::invalid_params, "require: expected a list of at most 100 service names");
  for (auto& [key, value] : call.params.make_object())
    if (key == "data")
      event.data = std::move(value);
    else if (key != "name" && key != "require")
      return fail(Errc::invalid_params, "emit: the only parameters are name, data and require");
  const std::size_t kept = json::kept_text(event.data).size();
  if ((kept > 0 ? kept : json::dump(event.data).size()) <= max_event_bytes) return {};
  return fail(Errc::invalid_params,
              "data: over the limit of 1 MiB of JSON; let subscribers fetch it with a call");
}

Value delivery_row(const std::string& service, std::string_view node, const std::optional<Error>& error) {
  Value row{{"service", service}, {"node", node}, {"error", nullptr}};
  if (!error) return row;
  const ErrorEntry& entry = error_entry(error->code());
  Value data = error->detail().is_object() ? error->detail() : Value();
  data.set("code", entry.name);
  row.set("error", Value{{"code", entry.rpc_code}, {"message", error->message()}, {"data", data}});
  return row;
}

void reply_to_sender(Emission& event) {
  std::ranges::sort(event.deliveries, {},
                    [](const Value& row) -> const std::string& { return row["service"].as_string(); });
  for (const Value& service : event.required) {
    const auto row =
        std::ranges::find_if(event.deliveries, [&](const Value& each) { return each["service"] == service; });
    const bool is_absent = row == event.deliveries.end();
    if (!is_absent && (*row)["error"].is_null()) continue;
    const std::string why =
        is_absent ? "no running copy subscribes to it" : (*row)["error"]["message"].as_string();
    return event.reply(
        fail(Errc::unavailable,
             fmt::format("event {}: not confirmed by {}: {}", event.name, service.as_string(), why),
             Value{{"deliveries", event.deliveries}}));
  }
  event.reply(Value(std::move(event.deliveries)));
}

/// A sender that subscribes to its own events is not down when it emits them in initialize() or cleanup().
void add_subscribers_that_are_down(const EmitParts& parts, const std::vector<EventHandler>& handlers,
                                   std::string_view sender, Emission& event) {
  for (const KnownService* known : parts.directory.current().subscribers_of(event.name))
    if (known->name != sender &&
        !std::ranges::binary_search(handlers, known->name, {}, &EventHandler::service))
      event.deliveries.push_back(delivery_row(known->name, "", parts.reports.note_down(event.name, *known)));
}

}  // namespace

void emit_event(const EmitParts& parts, NodeMethods::Call call, NodeMethods::Reply reply) {
  const auto event = std::make_shared<Emission>();
  if (auto read = read_emission(call, *event); !read) return reply(fail(std::move(read.error())));
  event->reply = std::move(reply);
  std::vector<EventHandler> handlers = parts.subscribers.choose(event->name, call.service);
  event->deliveries.resize(event->waiting = handlers.size());
  add_subscribers_that_are_down(parts, handlers, call.service, *event);
  if (handlers.empty()) return reply_to_sender(*event);
  // Any service can subscribe, and the calls that a handler makes have its caller's role.
  if (call.identity->role == Role::admin)
    call.identity = service_caller(call.service, parts.calls.node_id(), Role::operator_);
  call.options.timeout_ns -= std::min(reply_margin_ns, call.options.timeout_ns / 4);
  for (std::size_t i = 0; i < handlers.size(); ++i) {
    Value data = i + 1 == handlers.size() ? std::exchange(event->data, {}) : event->data;
    parts.calls.start(
        std::move(handlers[i]), event->name, std::move(data), call.identity, call.options,
        [event, i, &reports = parts.reports, trace = call.options.trace](
            const EventHandler& handler, std::string_view node, const std::optional<Error>& error) {
          reports.note_call(event->name, handler, node, error, trace);
          event->deliveries[i] = delivery_row(handler.service, node, error);
          if (--event->waiting == 0) reply_to_sender(*event);
        });
  }
}

}  // namespace p2p
