#include "cli/commands/self_test/node.hpp"

#include <csignal>
#include <cstdlib>

#include <fmt/format.h>

#include "base/files/read_text.hpp"
#include "base/json/json.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace {

constexpr std::chrono::hours longest_life{24};

std::string last_line(std::string text) {
  while (text.ends_with('\n')) text.pop_back();
  return text.substr(text.rfind('\n') + 1);
}

}  // namespace

ChildSpec self_test_command(const SelfTestEnvironment& environment, std::vector<std::string> words) {
  words.insert(words.begin(), "/proc/self/exe");
  ChildSpec spec;
  spec.argv = std::move(words);
  spec.directory = environment.folder();
  spec.time_limit = longest_life;
  spec.environment = {"HOME=" + environment.folder() + "/home", "NO_COLOR=1"};
  for (const char* name : {"PATH", "TMPDIR", "ASAN_OPTIONS", "TSAN_OPTIONS", "UBSAN_OPTIONS"})
    if (const char* value = std::getenv(name)) spec.environment.push_back(std::string(name) + '=' + value);
  return spec;
}

Result<std::unique_ptr<SelfTestNode>> SelfTestNode::start(SelfTestEnvironment& environment,
                                                          const std::string& name,
                                                          const std::vector<std::string>& words) {
  std::unique_ptr<SelfTestNode> node(new SelfTestNode(environment));
  const std::string beside = environment.folder() + '/' + name;
  node->log_ = beside + ".log";
  std::vector<std::string> all = words;
  for (const std::string& word : {std::string("--ready-fd"), std::string("1"), std::string("--state-dir"),
                                  environment.folder() + "/state", std::string("--services-dir"),
                                  environment.folder() + "/services", std::string("--log-file"), node->log_})
    all.push_back(word);
  ChildSpec spec = self_test_command(environment, std::move(all));
  spec.output_file = beside + ".out";  // the line of --ready-fd, and all output outside the log
  auto process = ChildProcess::start(
      environment.loop(), spec, [raw = node.get()](ChildResult result) { raw->ended_ = std::move(result); });
  if (!process) return fail(process.error());
  node->process_ = *std::move(process);
  if (auto ready = node->wait_ready(spec.output_file); !ready) return fail(ready.error());
  return node;
}

Result<void> SelfTestNode::wait_ready(const std::string& output) {
  Value ready;
  const auto waited = environment_.wait_until([&]() -> std::string {
    const std::string text = read_text(output);
    for (std::size_t at = 0, end = 0; (end = text.find('\n', at)) != text.npos; at = end + 1)
      if (auto line = json::parse(std::string_view(text).substr(at, end - at)); line && line->is_object())
        ready = *std::move(line);
    return ready.is_null() && !ended_ ? "a node did not become ready: " + last_line(read_text(log_)) : "";
  });
  if (!waited) return waited;
  if (ready.is_null())
    return fail(Errc::unavailable, fmt::format("a node exited with status {}: {}", ended_->exit_code,
                                               last_line(read_text(output) + read_text(log_))));
  id_ = ready["node_id"].as_string();
  port_ = static_cast<std::uint16_t>(ready["port"].as_int());
  auto client = P2PClient::make(environment_.loop(), {.address = address(), .subject = "test"});
  if (!client) return fail(client.error());
  client_ = *std::move(client);
  environment_.on_interrupt(this, [this] { client_->cancel(); });
  return {};
}

SelfTestNode::~SelfTestNode() { environment_.remove_interrupt_job(this); }

P2PClient& SelfTestNode::client() {
  client_->set_timeout(environment_.timeout());
  return *client_;
}

Result<CallOutcome> SelfTestNode::call(const std::string& method, const std::string& target, Value params) {
  return call_method(client(), {.method = method, .params = std::move(params), .target = target});
}

Value SelfTestNode::nodes() {
  const Result<Value> document = client().get("/cluster/nodes");
  return document && (*document)["nodes"].is_array() ? (*document)["nodes"] : Value::array();
}

std::string SelfTestNode::state_of(const std::string& other) {
  const Value rows = nodes();
  for (const Value& row : rows.as_array())
    if (row["node_id"] == Value(other)) return cell_text(Cell::node_condition, row, {});
  return {};
}

void SelfTestNode::signal(int number) {
  if (!ended_)
    ::kill(process_->pid(), number);  // not reaped yet, so the pid cannot belong to another process
}

Result<int> SelfTestNode::wait_for_exit() {
  const auto over = environment_.wait_until([&] { return ended_ ? "" : id_ + " does not exit"; });
  if (!over) return fail(over.error());
  return ended_->signal != 0 ? -ended_->signal : ended_->exit_code;
}

}  // namespace p2p
