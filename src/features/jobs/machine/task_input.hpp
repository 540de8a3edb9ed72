// TaskInput: passes the input of `run --stdin` from a channel to a command, through a pipe.
//
// A pipe cannot report an error to its reader, so it is closed only after the frame `end`, or when no process is left
// that could take the end of the pipe for the end of the input.
//
// Threads: `feed` on the thread of its connection; the rest on that of the command, except for `give_up`.
#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>

#include <system/command.hpp>
#include <system/spawned_process.hpp>

#include "channel/channel.hpp"

namespace p2p {

class TaskInput {
 public:
  /// How long a command waits for its client. It is not started until the client has connected.
  static constexpr std::chrono::seconds time_to_connect{60};

  /// The end of the pipe for the command.
  [[nodiscard]] const std::shared_ptr<system_service::CommandInput>& reading_end() const { return reading_; }
  /// Waits for `feed`. After an error the command must not start.
  [[nodiscard]] Result<void> await_client();
  /// Ends that wait.
  void give_up();
  /// Serves a channel of the kind `input`; only the first one is accepted. Calls `kill` if the input breaks off.
  void feed(Channel& channel, const std::function<void()>& kill);
  /// Call it when the command has ended. Returns why the command must count as failed; empty when nothing is wrong.
  [[nodiscard]] std::string finish();

 private:
  enum class State { awaited, feeding, fed, broken, given_up };

  [[nodiscard]] Result<void> open_pipe();
  /// Whether the command has taken all of it.
  [[nodiscard]] Result<bool> copy(Channel& channel);
  [[nodiscard]] bool write_to_pipe(std::string_view bytes) const;
  void close_pipe();
  void enter(State state);

  const std::shared_ptr<system_service::CommandInput> reading_ =
      std::make_shared<system_service::CommandInput>();
  system_service::Descriptor pipe_, holder_input_;
  system_service::SpawnedProcess holder_;
  UniqueFd is_over_;  // readable once the command has ended
  std::uint64_t bytes_ = 0;
  std::mutex mutex_;  // protects `state_`; while that is `feeding`, the members above belong to `feed`
  std::condition_variable changed_;
  State state_ = State::awaited;
};

}  // namespace p2p
