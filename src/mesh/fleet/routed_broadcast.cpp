#include "fleet/routed_broadcast.hpp"

#include <algorithm>

#include <p2p/broadcast.hpp>

#include "bridge/deployed_services.hpp"
#include "bridge/selector_checks.hpp"

namespace p2p {
namespace {

/// Limits `select` to the nodes that also match `text`, which is the selector of a broadcast or the target of a call.
Result<void> narrow_selection(NodeSelector& select, std::string text, const NodeRows& rows) {
  if (text == "auto") return {};
  if (text.contains('=') && !text.starts_with("tag:")) text.insert(0, "tag:");
  const Value terms = detail::selection({}, text);
  if (auto valid = check_select_member(Value{{"select", terms}}); !valid) return valid;
  const Result<NodeSelector> read = read_selector(terms);
  if (!read) return fail(read.error());
  if (auto valid = check_exclusions(*read, rows); !valid) return valid;
  const NodeSelector other = read->resolved(rows);
  std::set<std::string, std::less<>> among;
  for (const NodeRow& row : rows) {
    const std::string& id = row.id;
    const bool matches = text == "local" ? row.is_self : other.matches(row);
    if (matches && (!select.among || select.among->contains(id))) among.insert(id);
  }
  select.among = std::move(among);
  return {};
}

/// Services have one more option than HTTP: `within`, further selectors that each node must match.
Result<BroadcastOptions> read_options_of_service(Value body, const NodeRows& rows) {
  constexpr std::size_t max_selectors = 16;
  const Value within = std::as_const(body)["within"];
  std::erase_if(body.make_object(), [](const Member& member) { return member.first == "within"; });
  Result<BroadcastOptions> options = read_broadcast_request(std::move(body), rows);
  if (!options || within.is_null()) return options;
  if (auto valid = check_selector_value("within", within); !valid) return fail(valid.error());
  const Result<std::vector<std::string>> selectors = read_selector_values("within", within);
  if (!selectors) return fail(selectors.error());
  if (selectors->size() > max_selectors)
    return fail(Errc::invalid_params, "within: expected at most 16 selectors");
  for (const std::string& text : *selectors)
    if (auto valid = narrow_selection(options->select, text, rows); !valid) return fail(valid.error());
  return options;
}

}  // namespace

RoutedBroadcast::RoutedBroadcast(Sources sources, CallRunner& caller, CallRecord& record,
                                 RemoteCallRequest request)
    : RoutedCall(sources.home, caller, record),
      sources_(std::move(sources)),
      path_(request.call.path.text()),
      request_(std::move(request)) {
  request_.call.path = {};  // views that are valid only during this call
  request_.call.target = {};
}

RoutedBroadcast::~RoutedBroadcast() = default;

bool RoutedBroadcast::take_item(Value&, std::optional<Error>& error) {
  error.emplace(Errc::invalid_request,
                "a broadcast cannot be read as a stream; call it as an ordinary method");
  return false;
}

void RoutedBroadcast::begin() {
  if (auto started = start(); !started)
    home_.post([this, self = shared_from_this(), why = std::move(started.error())]() mutable {
      if (self_ != nullptr) finish(fail(std::move(why)));
    });
}

Result<void> RoutedBroadcast::start() {
  request_.broadcast_options.set("method", path_);
  if (!request_.call.params.is_null())
    request_.broadcast_options.set("params", std::move(request_.call.params));
  const NodeRows rows = sources_.nodes();
  Result<BroadcastOptions> options = read_options_of_service(std::move(request_.broadcast_options), rows);
  if (!options) return fail(std::move(options.error()));
  const CatalogueViewPtr offers = sources_.catalogue();
  if (auto allowed = may_broadcast(*request_.call.caller, offers->describe(path_)); !allowed) return allowed;
  ChosenNodes chosen = choose_nodes(*options, rows, request_.call.options.trace);
  if (chosen.ids.empty() && options->select.services.size() == 1) {
    const std::string& service = options->select.services.front();
    Error missing =
        caller_.remote_router()->correct_missing_name({Errc::service_not_found, ""}, {service, {}});
    if (is_no_copy_error(missing) && !offers->services().contains(service)) return fail(std::move(missing));
  }
  if (chosen.ids.empty())
    return fail(
        or_awaited(Error(Errc::node_not_found, "no node matches the selection for the broadcast of " + path_),
                   offers->awaited, path_, home_.clock().now()));
  if (options->dry_run) {
    const auto slash = path_.find('/');
    const std::string_view path = path_;
    for (FanOutRow& row :
         plan_broadcast(chosen.ids, rows, *offers, {path.substr(0, slash), path.substr(slash + 1)}))
      on_row(std::move(row));
    home_.post([this, self = shared_from_this()] {
      if (self_ != nullptr) finish(Value{{"results", results()}});
    });
    return {};
  }
  BroadcastOrigin caller{request_.call.caller, "service", request_.call.options};
  broadcast_ = std::make_shared<Broadcast>(*std::move(options), std::move(chosen.ids), std::move(caller),
                                           sources_.rpc, home_, static_cast<BroadcastListener&>(*this));
  broadcast_->start(std::move(chosen.off));
  return {};
}

std::string_view RoutedBroadcast::on_row(FanOutRow row) {
  if (rows_.size() <= row.index) rows_.resize(row.index + 1);
  rows_[row.index] = row.take_value();
  return row.outcome;
}

/// Called when all rows are there.
Value RoutedBroadcast::results() {
  Value results = Value::array();
  for (Value& row : rows_) results.push_back(std::move(row));
  return results;
}

void RoutedBroadcast::on_broadcast_ended() {
  Value summary = broadcast_->summary();
  summary.set("results", results());
  finish(std::move(summary));
}

void RoutedBroadcast::stop(Stop) {
  if (broadcast_ != nullptr) {
    broadcast_->detach_listener();
    broadcast_->stop("client");
  }
  finish(fail(Errc::cancelled, "the caller disconnected"));
}

}  // namespace p2p
