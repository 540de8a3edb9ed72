#include "cli/command_line/accepting.hpp"

#include <fmt/format.h>

#include "base/log/log_line.hpp"
#include "cli/command_line/confirmation.hpp"

namespace p2p {
namespace {

/// The cluster may change while the user reads, so a refusal can follow an answer.
constexpr int max_risk_questions = 3;

bool may_ask_about_risks(const Invocation& args, const CliContext& cli) {
  return args.values_of("yes").empty() && args.values_of("dry-run").empty() &&
         cli.terminal.info().in_is_terminal && cli.terminal.info().err_is_terminal;
}

}  // namespace

bool keeps_available(const Invocation& args) { return !args.values_of("keep-available").empty(); }

Result<Acceptance> acceptance_of(const Invocation& args) {
  return Acceptance::parse(args.values_of("accept"));
}

Result<Value> RiskConsent::send(const Send& request) {
  Result<Acceptance> accepted = acceptance_of(args_);
  if (!accepted) return fail(accepted.error());
  for (int questions = 0;; ++questions) {
    accepted->add(answered_);
    Result<Value> response = request(*accepted);
    const Risks risks = response ? Risks() : refused_risks(response.error());
    if (risks.empty() || questions == max_risk_questions || !may_ask_about_risks(args_, cli_))
      return response;
    Acceptance asked;
    for (const Risk& risk : risks) {
      cli_.terminal.err(fmt::format("risk: {}\n", escape_control(risk.text)));
      asked.add(risk.kind, risk.subject);
    }
    if (auto agreed = confirm_risk(args_, cli_, client_, "This accepts " + escape_control(asked.text()));
        !agreed)
      return fail(agreed.error());
    answered_.add(asked);
  }
}

}  // namespace p2p
