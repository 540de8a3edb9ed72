#include "jobs/machine/release_feature.hpp"

#include <cstring>
#include <set>

#include <p2p/detail/attachment.hpp>

#include "base/secrets/digest.hpp"
#include "framework/program_settings.hpp"
#include "jobs/machine/command_tasks.hpp"
#include "jobs/planning/job_request.hpp"

namespace p2p {
namespace {

ReleaseTasks::Output release_output_in(const Value& item, std::uint64_t after) {
  ReleaseTasks::Output output{.text = text_in(item[detail::attachment_member]),
                              .next = unsigned_in(item["next"])};
  output.follows_gap = output.next > after + output.text.size();
  if (const Value& ended = item["ended"]; ended.is_object())
    output.ended = ended["status"] == Value("done") ? "" : failure_of_step(ended);
  if (const Value& warnings = item["ended"]["warnings"]; warnings.is_array()) {
    if (!output.text.empty() && !output.text.ends_with('\n')) output.text += '\n';
    for (const Value& warning : warnings.as_array()) output.text += "warning: " + text_in(warning) + '\n';
  }
  return output;
}

/// A node that has been restarted derives the same one. Nodes that share a machine have different homes.
std::uint32_t release_task_number(const std::string& home, const std::string& id) {
  std::uint32_t number = 0;
  std::memcpy(&number, sha256(home + ' ' + id).data(), sizeof number);
  return std::max(number, 1U);
}

class ReleaseFeature final : public Feature, public ReleaseTasks {
 public:
  explicit ReleaseFeature(NodeContext& node)
      : node_(node), tasks_(node.loop, node.channels, node.state, node.home + "/release-tasks") {}

  void tick() override { tasks_.tick(); }

  [[nodiscard]] bool knows(const std::string& id) const override { return tasks_.knows(id); }
  void start(const Order& order, std::function<void(Result<void>)> done) override {
    starting_.insert(order.id);
    tasks_.start({.job = order.id,
                  .command = shell_line_of_program(order.command),
                  .working_dir = "",
                  .timeout_ms = order.timeout.count(),
                  .service = order.service},
                 [this, id = order.id, done = std::move(done)](const Result<Value>& started) {
                   starting_.erase(id);
                   cancelled_.erase(id);
                   done(started ? Result<void>() : fail(started.error()));
                 },
                 {.name = order.service,
                  .other_version = order.folder,
                  .number = release_task_number(node_.home, order.id),
                  .is_cancelled = [this, id = order.id] { return cancelled_.contains(id); }});
  }
  void read(const std::string& id, std::uint64_t after, std::function<void(Result<Output>)> done) override {
    constexpr std::size_t bytes_per_read = std::size_t{256} << 10;
    tasks_.read(id, after, bytes_per_read, [after, done = std::move(done)](const Result<Value>& item) {
      if (!item) return done(fail(item.error()));
      done(release_output_in(*item, after));
    });
  }
  void stop(const std::string& id) override {
    if (starting_.contains(id)) return (void)cancelled_.insert(id);
    tasks_.stop(id, [](const Result<Value>&) {});  // the caller repeats it until the command has ended
  }
  void kill(const std::string& id, const std::string& service) override {
    node_.channels.kill_task({.name = service, .number = release_task_number(node_.home, id)});
  }
  void dismiss(const std::string& id) override { tasks_.release(id); }

 private:
  NodeContext& node_;
  std::set<std::string> starting_, cancelled_;  // ids
  CommandTasks tasks_;
};

}  // namespace

std::string shell_line_of_program(const std::vector<std::string>& command) {
  std::string line = "exec";
  for (const std::string& item : command) {
    std::string quoted;
    for (const char each : item) quoted += each == '\'' ? std::string(R"('\'')") : std::string(1, each);
    std::vector<std::string> names;
    (void)expand_variables(item, {}, &names);
    ProgramVariables references;
    for (const std::string& name : names) references[name] = "'\"${" + name + "}\"'";
    line += " '" + expand_variables(quoted, references) + '\'';
  }
  return line;
}

Providing<ReleaseTasks> install_release_tasks(NodeContext& node) {
  auto feature = std::make_unique<ReleaseFeature>(node);
  ReleaseTasks& provided = *feature;
  return {provided, std::move(feature)};
}

}  // namespace p2p
