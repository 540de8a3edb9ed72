#include "cli/commands/deploy/rollout_view.hpp"

#include <map>
#include <utility>

#include <fmt/format.h>

#include "cli/commands/deploy/deployment_marks.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"
#include "client/response_error.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds before_next_try{500};
constexpr std::chrono::seconds longest_silence_of_node{60};
constexpr std::chrono::seconds longest_silence_of_stream{35};  // the node sends a keep-alive every 15 s

std::string shared_account_warnings(const Value& deployment) {
  std::map<std::string, std::vector<std::string>> nodes_by_reason;
  for (const Value& node : deployment["nodes"].as_array())
    if (node["why_shared"].is_string())
      nodes_by_reason[cell_text(node["why_shared"])].push_back(cell_text(node["node_id"]));
  std::string text;
  for (const auto& [why, nodes] : nodes_by_reason)
    text += fmt::format("warning: {} shares the node's account on {}: {}\n", cell_text(deployment["service"]),
                        names_text(nodes, nodes.size()), why);
  return text;
}

/// Follows a rollout to its end, also across a restart of the node, and when nobody reads stdout any more.
class RolloutView {
 public:
  /// `at`: when the rollout began; a node may not know it yet. Empty: the newest one.
  RolloutView(CliContext& cli, NodeSession& session, std::string service, std::string at = {},
              DeploymentLines lines = {})
      : cli_(cli),
        session_(session),
        client_(session.client()),
        service_(std::move(service)),
        at_(std::move(at)),
        lines_(std::move(lines)) {
    if (!session.deadline()) client_.set_timeout({});
  }

  /// `is_return`: the user has ordered this rollout to be undone, so that is its success.
  Result<int> run(bool is_return = false) {
    if (auto ended = follow(); !ended) return fail(ended.error());
    return finish(is_return);
  }

  /// Writes nothing to stdout.
  Result<Value> await() {
    is_aside_ = true;
    const Result<void> ended = follow();
    clear_progress();
    if (!session_.deadline()) client_.set_timeout(session_.timeout());
    if (!ended) return fail(ended.error());
    return last_;
  }

 private:
  Result<void> follow() {
    for (;;) {
      const Result<void> read = read_stream();
      if (!last_.is_null() && !is_rolling(last_)) return {};
      if (is_stalled()) return give_up();
      if (client_.cancelled()) return leave();
      const bool may_pass = read || read.error().code() == Errc::node_unreachable ||
                            read.error().code() == Errc::unavailable ||
                            (read.error().code() == Errc::not_found && !at_.empty());
      if (may_pass && session_.fail_over()) heard_at_ = cli_.clock.now();
      if (!may_pass || cli_.clock.now() - heard_at_ > longest_silence_of_node)
        return read ? fail(Errc::timeout,
                           "the node that you are connected to has no record of this rollout of " + service_ +
                               "; to see which version runs where: p2p_admin deploy ls")
                    : fail(read.error());
      if (!client_.wait(before_next_try)) return leave();
    }
  }

  Result<void> read_stream() {
    constexpr const char* lines_of_json = "application/x-ndjson";
    const Result<ClientResponse> response =
        client_.stream({.target = deployment_path(service_) + "?follow=1",
                        .headers = "Accept: application/x-ndjson\r\n",
                        .max_silence = longest_silence_of_stream},
                       lines_of_json, [this](std::string_view line) {
                         if (const Result<Value> document = parse_response_body(line)) take(*document);
                         return !is_stalled();
                       });
    if (!response) return fail(response.error());
    if (response->status >= 400) return fail(parse_response(*response, client_.address()).error());
    return {};
  }

  void take(const Value& document) {
    if (document["service"].is_null()) return;
    if (!at_.empty() && document["at"] != Value(at_)) return;  // of the time before
    last_ = document;
    heard_at_ = cli_.clock.now();
    if (!is_aside_ && cli_.output == OutputFormat::ndjson)
      return print_document(cli_.terminal, cli_.output, document);
    if (!is_aside_ && is_machine_readable(cli_.output)) return;
    clear_progress();
    if (is_aside_)
      cli_.terminal.note(lines_.update(document));
    else
      cli_.terminal.out(lines_.update(document));
    if (!cli_.terminal.info().err_is_terminal) return;
    cli_.terminal.note(DeploymentLines::progress(document));
    has_progress_ = true;
  }
  void clear_progress() {
    if (std::exchange(has_progress_, false)) cli_.terminal.note("\r\x1b[K");
  }

  [[nodiscard]] bool is_stalled() const { return last_["rollout"]["stalled"].is_string(); }
  Result<void> give_up() {
    clear_progress();
    const Value& rollout = std::as_const(last_)["rollout"];
    return fail(
        Error(Errc::unavailable, fmt::format("the rollout of {} is stuck at step {} of {}: {}", service_,
                                             cell_text(rollout["step"]), cell_text(rollout["steps"]),
                                             cell_text(rollout["stalled"])))
            .with("hint", "p2p_admin deploy ls shows which nodes have the new version"));
  }

  int finish(bool is_return) {
    clear_progress();
    if (cli_.output == OutputFormat::json || cli_.output == OutputFormat::yaml)
      print_document(cli_.terminal, cli_.output, last_);
    if (is_machine_readable(cli_.output)) cli_.terminal.note(pending_line(last_) + trial_line(last_));
    cli_.terminal.err(shared_account_warnings(last_) + copy_warnings(last_));
    const Value& status = std::as_const(last_)["rollout"]["status"];
    const bool is_as_ordered = status == Value(is_return ? "rolled_back" : "done");
    // The steps have already explained a rollout that has failed.
    if (is_as_ordered || is_machine_readable(cli_.output))
      (void)report_unmet(cli_, last_);
    else
      for (const std::string& problem : listed_names(std::as_const(last_)["proxy_problems"]))
        cli_.terminal.err("error: " + problem + '\n');
    if (is_return && is_as_ordered) return is_incomplete(last_) ? exit_partial : 0;
    return rollout_exit_code(last_);
  }
  Result<void> leave() {
    clear_progress();
    cli_.terminal.note(
        fmt::format("the rollout continues; to watch it: p2p_admin deploy watch {0}   to undo it: p2p_admin "
                    "deploy rollback {0}\n",
                    service_));
    return fail(Errc::cancelled, "stopped watching");
  }

  CliContext& cli_;
  NodeSession& session_;
  P2PClient& client_;
  const std::string service_, at_;
  DeploymentLines lines_;
  Value last_;
  Instant heard_at_ = cli_.clock.now();
  bool has_progress_ = false, is_aside_ = false;
};

}  // namespace

std::string deployment_path(const std::string& service) { return "/deployments/" + percent_encoded(service); }

int report_unmet(CliContext& cli, const Value& deployment) {
  const std::vector<std::string> unmet = unmet_of(deployment);
  for (const std::string& cause : unmet) cli.terminal.err("error: " + cause + '\n');
  return unmet.empty() ? 0 : exit_partial;
}

Result<int> watch_rollout(CliContext& cli, NodeSession& session, const std::string& service) {
  return RolloutView(cli, session, service).run();
}

Result<Value> await_rollout(CliContext& cli, NodeSession& session, const std::string& service,
                            const std::string& at) {
  return RolloutView(cli, session, service, at).await();
}

Result<int> watch_or_leave(const Invocation& args, CliContext& cli, NodeSession& session, const Value& begun,
                           DeploymentLines lines) {
  const std::string service = cell_text(begun["service"]);
  if (!args.has("detach"))
    return RolloutView(cli, session, service, cell_text(begun["at"]), std::move(lines))
        .run(begun["rollout"]["rolling_back"] == Value(true));
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, begun);
  else
    cli.terminal.out(
        fmt::format("the rollout has started; to watch it: p2p_admin deploy watch {}\n", service));
  return report_unmet(cli, begun);
}

}  // namespace p2p
