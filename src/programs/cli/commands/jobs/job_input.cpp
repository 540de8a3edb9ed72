#include "cli/commands/jobs/job_input.hpp"

#include <fmt/format.h>

#include "base/log/log_line.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds max_age_of_access{5};  // its token may expire
/// Ctrl-C also ends the program that writes into the pipe, and that end must not reach the nodes as the end of the input.
constexpr std::chrono::milliseconds time_for_interrupt{20};

/// From the client's loop, which also handles the signals.
void post_unless_expired(Loop& loop, std::weak_ptr<const void> alive, std::chrono::milliseconds pause,
                         std::function<void()> action) {
  loop.post([&loop, alive = std::move(alive), pause, action = std::move(action)] {
    loop.post_at(loop.clock().now() + pause, [alive, action] {
      if (!alive.expired()) action();
    });
  });
}

}  // namespace

JobInput::JobInput(CliContext& cli, P2PClient& client, InputSource& source, const Value& job)
    : cli_(cli),
      client_(client),
      source_(source),
      job_(cell_text(job["job_id"])),
      only_node_(job["nodes"].size() == 1 ? cell_text(job["nodes"][0]["node_id"]) : "") {
  std::vector<std::string> nodes;
  for (const Value& node : job["nodes"].as_array()) nodes.push_back(cell_text(node["node_id"]));
  source_.start(nodes, [&client, &source, &loop = client.loop(), alive = std::weak_ptr(alive_)] {
    post_unless_expired(loop, alive, time_for_interrupt, [&client, &source] {
      if (!client.cancelled()) source.confirm_end();
    });
  });
  refresh();
}

void JobInput::take(const Value& node) {
  const std::string name = cell_text(node["node_id"]);
  if (!node["outcome"].is_null()) source_.remove(name);
  if (node["accepts_input"] != Value(true) || !seen_.insert(name).second) return;
  waiting_.push_back(name);
  if (access_ && cli_.clock.now() - refreshed_at_ < max_age_of_access) feed_waiting();
}

void JobInput::refresh() {
  Result<ChannelAccess> access = client_.channel_access(only_node_);
  if (!access) {
    for (const std::string& node : std::exchange(waiting_, {})) report(node, access.error());
    return;
  }
  access_ = *std::move(access);
  refreshed_at_ = cli_.clock.now();
  feed_waiting();
}

void JobInput::feed_waiting() {
  std::erase_if(feeders_, [](const std::future<void>& each) {
    return each.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  });
  for (const std::string& node : std::exchange(waiting_, {}))
    if (access_) feeders_.push_back(std::async(std::launch::async, &JobInput::feed, this, *access_, node));
}

void JobInput::feed(const ChannelAccess& access, const std::string& node) {
  if (const Result<void> sent = send_input(access, node); !sent) report(node, sent.error());
  source_.remove(node);
}

/// Errors of the open channel are not returned: the job reports them, and a command may end without reading everything.
Result<void> JobInput::send_input(const ChannelAccess& access, const std::string& node) {
  Result<Channel> channel =
      open_channel(access, {.node = node, .kind = "input", .params = Value{{"job", job_}}});
  if (!channel) return fail(channel.error());
  channel->set_interrupt(source_.stopped());
  if (const Result<Value> ready = channel->receive_message(); !ready) return fail(ready.error());
  while (true) {
    const Result<std::string> bytes = source_.read(node);
    if (!bytes) return fail(bytes.error());
    if (bytes->empty()) break;
    if (!channel->send(Channel::Type::data, *bytes)) return {};
  }
  if (channel->send(Channel::Type::end)) (void)channel->receive_message();
  return {};
}

void JobInput::report(const std::string& node, const Error& error) {
  source_.remove(node);
  if (error.code() == Errc::cancelled) return;
  post_unless_expired(
      client_.loop(), alive_, {},
      [this, text = escape_control(fmt::format("{}: the input cannot be sent: {}", node, error.message()))] {
        cli_.terminal.err(text + '\n');
      });
}

}  // namespace p2p
