#include "peer/caller_table.hpp"

#include <algorithm>

#include "base/json/json.hpp"
#include "peer/frame.hpp"

namespace p2p {
namespace {

constexpr json::Limits caller_limits{.depth = 4, .values = 600, .string = 1024};
constexpr std::size_t max_scopes = 256;

std::int64_t seconds_of(WallTime time) {
  if (time == WallTime::max()) return 0;
  return std::chrono::duration_cast<std::chrono::seconds>(time.time_since_epoch()).count();
}

void write_caller(const Caller& caller, const std::string& node, std::string& out) {
  Value document{{"subject", caller.subject}, {"role", role_name(caller.role)}};
  if (!caller.jti.empty()) document.set("jti", caller.jti);
  if (!caller.amr.empty()) document.set("amr", caller.amr);
  if (const std::int64_t ends = seconds_of(caller.expires); ends != 0) document.set("expires", ends);
  document.set("node", caller.entry_node.empty() ? node : caller.entry_node);
  if (!caller.scopes.empty()) {
    Value scopes = Value::array();
    for (const Scope& scope : caller.scopes) scopes.push_back(scope.text);
    document.set("scopes", std::move(scopes));
  }
  if (caller.credential) document.set("credential", caller.credential->to_value());
  if (caller.user_id != 0) document.set("user_id", caller.user_id);
  if (caller.user_id != 0 && !caller.job.empty()) document.set("job", caller.job);
  if (caller.user_id != 0 && !caller.runbook.empty()) document.set("runbook", caller.runbook);
  json::write(document, out);
}

std::string text_of(const Value& value) { return value.is_string() ? value.as_string() : std::string(); }

/// A service acting on its own behalf is admin on its own node only.
Role role_on_other_node(const std::string& subject, Role role) {
  return subject.starts_with("service:") ? std::min(role, Role::operator_) : role;
}

}  // namespace

std::uint16_t CallerEncoder::encode(const CallerPtr& caller, std::string& out) {
  if (sent_callers_[last_used_] == caller) return static_cast<std::uint16_t>(last_used_);
  const auto known = std::ranges::find(sent_callers_, caller);
  if (known != sent_callers_.end()) {
    last_used_ = static_cast<std::size_t>(known - sent_callers_.begin());
  } else {
    last_used_ = std::exchange(next_number_, (next_number_ + 1) % caller_table_size);
    sent_callers_[last_used_] = caller;
    const FrameWriter frame(out, FrameType::caller, static_cast<std::uint32_t>(last_used_));
    write_caller(*caller, node_, out);
  }
  return static_cast<std::uint16_t>(last_used_);
}

Result<void> CallerDecoder::define(std::uint32_t number, std::string_view json) {
  if (number >= caller_table_size)
    return fail(Errc::parse_error,
                "calls that another node forwards for a user are refused: that node numbered the user above "
                "255, the protocol's limit; check that both nodes run the same release");
  callers_[number] = nullptr;
  const Result<Value> document = json::parse(json, caller_limits);
  if (!document) return fail(document.error());
  auto caller = std::make_shared<Caller>();
  caller->subject = text_of((*document)["subject"]);
  const Role role = role_of(text_of((*document)["role"]));
  if (caller->subject.empty() || !covers(role, Role::viewer))
    return fail(Errc::forbidden,
                "calls that another node forwards for a user are refused: that node sent no user name, or no "
                "role (viewer, operator or admin); check that both nodes run the same release");
  caller->role = role_on_other_node(caller->subject, role);
  if (covers(caller->role, max_role_) && caller->role != max_role_) {
    caller->role = max_role_;
    caller->role_hint = node_ +
                        " is a worker and cannot make calls with the admin role; send the call to the " +
                        "coordinator, or to the node where it should run";
  }
  // A worker can assert any name, so rules apply only to what a coordinator forwards.
  if (const Value& user_id = (*document)["user_id"]; user_id.kind() == Value::Kind::integer) {
    if (max_role_ == Role::admin) {
      caller->user_id = user_id.as_int();
      caller->job = text_of((*document)["job"]);
      caller->runbook = text_of((*document)["runbook"]);
    } else if (caller->role_hint.empty()) {
      caller->role_hint = node_ +
                          " is a worker, and rules do not apply to the calls that it forwards; if a rule "
                          "allows this call, send it to the coordinator";
    }
  }
  caller->jti = text_of((*document)["jti"]);
  caller->amr = text_of((*document)["amr"]);
  caller->entry_node = text_of((*document)["node"]);
  // Reject what is not understood: ignoring it could give the caller more rights.
  caller->expires = WallTime::max();
  if (const Value* ends = document->find("expires")) {
    if (ends->kind() != Value::Kind::integer || ends->as_int() <= 0)
      return fail(Errc::forbidden,
                  "calls that another node forwards for a user are refused: the expiry time of the user's "
                  "token is not a positive number of seconds; check that both nodes run the same release");
    caller->expires = WallTime(std::chrono::seconds(std::min<std::int64_t>(ends->as_int(), 9'000'000'000)));
  }
  if (const Value* scopes = document->find("scopes")) {
    if (!scopes->is_array() || scopes->size() == 0 || scopes->size() > max_scopes ||
        !std::ranges::all_of(scopes->as_array(), [](const Value& item) { return item.is_string(); }))
      return fail(Errc::forbidden,
                  "calls that another node forwards for a user are refused: the scopes of the user's token "
                  "are not a list of 1 to 256 strings; check that both nodes run the same release");
    for (const Value& scope : scopes->as_array()) caller->scopes.push_back({scope.as_string()});
  }
  if (const Value* credential = document->find("credential")) {
    caller->credential = TokenOrigin::read(*credential);
    if (!caller->credential)
      return fail(Errc::forbidden,
                  "calls that another node forwards for a user are refused: that node sent an invalid "
                  "description of how the user logged in; check that both nodes run the same release");
  } else if (max_role_ != Role::admin && !caller->jti.empty()) {
    // A worker of an earlier release, whose table may be old. Only the token's id and its user can be checked.
    caller->credential = TokenOrigin{caller->subject, caller->jti, WallTime::max()};
  }
  callers_[number] = std::move(caller);
  return {};
}

const CallerPtr& CallerDecoder::find(std::uint16_t number) const {
  return number < caller_table_size ? callers_[number] : no_caller_;
}

}  // namespace p2p
