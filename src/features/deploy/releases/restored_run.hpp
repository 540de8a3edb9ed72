// RestoredRun: one run of a release command on restored data. The copy is stopped when it begins, and when it has ended.
//
// A command may work through the copy's port, as `psql` does, and nothing in service.toml says so:
//
//  1. The command runs while the copy is stopped, and fails.
//  2. It has not changed the data folder, so the copy is started for it. The copy is not ready, and no proxy gets its address.
//  3. The command is run once more.
//
// Clients know a fixed port without a proxy, and would reach the data before its migration. So there, step 2 needs `allow_copy`.
//
// Threads:  the main loop.
// Lifetime: `node` outlives it. The command continues after its destruction.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "deploy/deploy_context.hpp"
#include "framework/program_settings.hpp"

namespace p2p {

struct ServiceSlot;

class RestoredRun {
 public:
  struct Outcome {
    enum Kind {
      done,
      failed,
      unstarted  ///< the data is unchanged, so the command may be tried again
    };
    Kind kind = done;
    std::string error{};
  };
  struct Hooks {
    /// The task with this id starts only after a success.
    std::function<Result<void>(const std::string& id)> record_start;
    /// Never runs inside `begin`, and may destroy this object.
    std::function<void(Outcome)> ended;
  };

  RestoredRun(DeployContext& node, std::string folder, ProgramSettings program, Hooks hooks)
      : node_(node), folder_(std::move(folder)), program_(std::move(program)), hooks_(std::move(hooks)) {}

  /// `id`: of the task that an earlier process of this node has started, or empty.
  void begin(const std::string& id);
  /// An administrator lets the copy start if the command fails.
  void allow_copy() { is_copy_allowed_ = true; }
  /// The same, and at once if the command is running, because it may be waiting for the fixed port.
  void request_copy() { is_copy_allowed_ = is_copy_requested_ = program_.fixed_port != 0; }
  /// Whether the copy was not started for a failed command only because that was not allowed.
  [[nodiscard]] bool has_lacked_copy() const { return has_lacked_copy_; }
  [[nodiscard]] bool needs_copy() const { return copy_ == Copy::wanted || copy_ == Copy::given; }

 private:
  enum class Copy {
    undecided,
    deciding,  ///< the data folder is being checked for changes
    withheld,
    wanted,  ///< the command is repeated when the copy runs
    given
  };
  using Ended = std::function<void(const Outcome&, const std::string& output)>;

  [[nodiscard]] std::string new_id() const;
  void run_task(const std::string& id, std::vector<std::string> command, const Ended& ended);
  void follow_task(const std::string& id, std::uint64_t after, std::string output, const Ended& ended);
  void launch();
  void take_outcome(const Outcome& outcome, const std::string& output);
  void poll();
  [[nodiscard]] bool has_ended(const ServiceSlot* slot);
  void decide_on_copy();
  [[nodiscard]] bool stop_copy(const ServiceSlot* slot);

  DeployContext& node_;
  const std::string folder_;
  const ProgramSettings program_;
  const Hooks hooks_;
  std::string id_;  // of the command's task
  Instant kill_at_{};
  WallTime began_wall_{};
  std::optional<Outcome> outcome_;  // none while the command runs
  Copy copy_ = Copy::undecided;
  bool is_copy_allowed_ = false, is_copy_requested_ = false, has_lacked_copy_ = false;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
