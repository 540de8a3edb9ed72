#include "cli/connection/service_warnings.hpp"

#include <utility>

#include "cli/command_line/confirmation.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/dry_run.hpp"

namespace p2p {
namespace {

/// Earlier releases have no code for this, and their texts no longer change.
bool lacks_parameter(const Error& error) {
  return error.code() == Errc::invalid_request && error.message().starts_with("unknown query parameter");
}

}  // namespace

std::set<std::string> last_copy_texts(const Value& response) {
  std::set<std::string> texts;
  const Value& losses = response["service_losses"];
  for (std::size_t i = 0; i < losses.size(); ++i)
    if (losses[i]["remaining"] == Value(0) && losses[i]["nodes"].size() > 0)
      texts.insert(cell_text(losses[i]["text"]));
  return texts;
}

Result<Value> ServiceWarnings::send_accepted(const QueryBuilder& target, const Send& send) {
  bool is_repeated = false;
  return consent_.send([&](const Acceptance& accepted) {
    // The user may have taken a while to answer.
    if (std::exchange(is_repeated, true)) session_.client().set_timeout(session_.timeout());
    QueryBuilder whole = target;
    if (!accepted.empty()) whole.add("accept", accepted.text());
    if (keeps_available(args_)) whole.add("keep_available", "1");
    return send(whole.text());
  });
}

void ServiceWarnings::print_new(const Value& response) {
  const std::set<std::string> outages = last_copy_texts(response);
  const Value& warnings = response["warnings"];
  for (std::size_t i = 0; i < warnings.size(); ++i)
    if (const std::string line = cell_text(warnings[i]); shown_.insert(line).second)
      cli_.terminal.err((outages.contains(line) ? "" : "warning: ") + line + '\n');
}

Result<Value> ServiceWarnings::request(const QueryBuilder& target, const Send& send) {
  Result<Value> response = send_accepted(target, send);
  if (response) print_new(*response);
  return response;
}

Result<void> ServiceWarnings::preview(QueryBuilder target, const Send& send) {
  target.add("dry_run", "1");
  const Result<Value> plan = request(target, send);
  if (plan) return {};
  const Error& error = plan.error();
  if (error.code() == Errc::cancelled || error.code() == Errc::invalid_params ||
      error.detail()["service_losses"].is_array() || !refused_risks(error).empty())
    return fail(error);
  cli_.terminal.note("cannot check the effect on services in advance: " +
                     (lacks_parameter(error) ? std::string("the node runs an earlier release")
                                             : cell_text(error.message())) +
                     '\n');
  return {};
}

Result<int> ServiceWarnings::dry_run(QueryBuilder target, const Send& send) {
  target.add("dry_run", "true");
  return report_plan(send_accepted(target, send));
}

Result<int> ServiceWarnings::report_plan(Result<Value> plan) {
  if (plan && (*plan)["warnings"].is_array() && !is_machine_readable(cli_.output)) {
    Array fresh = (*plan)["warnings"].as_array();
    std::erase_if(fresh, [this](const Value& line) { return shown_.contains(cell_text(line)); });
    plan->set("warnings", std::move(fresh));
  }
  return report_dry_run(cli_, plan);
}

Result<Value> ServiceWarnings::confirm_and_request(const std::string& what, const QueryBuilder& target,
                                                   const Send& send) {
  if (session_.is_protected() && !args_.has("yes")) {
    if (auto possible = preview(target, send); !possible) return fail(possible.error());
    if (auto agreed = confirm(args_, cli_, session_, what); !agreed) return fail(agreed.error());
    session_.client().set_timeout(session_.timeout());
  }
  return request(target, send);
}

}  // namespace p2p
