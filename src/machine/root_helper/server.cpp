#include "root_helper/server.hpp"

#include <cstdio>

#include <signal.h>

#include "root_helper/background_jobs.hpp"
#include "root_helper/command.hpp"
#include "root_helper/working_folder.hpp"

namespace p2p::root_helper {
namespace {

/// A caller that sends its request more slowly is disconnected, so that it cannot keep a root process waiting.
constexpr unsigned request_seconds = 30;

/// The journal reads the prefix as the priority of the line.
constexpr std::string_view warning = "<4>", notice = "<5>", info = "<6>";

constexpr const char* jobs_continue =
    "background processes of the command are still running, and their further output may be lost; start them "
    "with nohup or setsid, so that p2p_as_root does not wait for them";

bool record(std::string_view priority, const std::string& text) {
  const std::string line = std::string(priority) + text + '\n';
  return std::fwrite(line.data(), 1, line.size(), stdout) == line.size() && std::fflush(stdout) == 0;
}

int refuse(int connection, const Response& response) {
  record(warning, "not run: " + response.message);
  send_response(connection, response);
  return 1;
}

/// Closes the caller's descriptors when it returns, so that only the command holds them.
Outcome<RunningCommand> receive_and_start(int connection, const std::string& caller) {
  Descriptors descriptors;
  ::alarm(request_seconds);
  const Outcome<Request> request = receive_request(connection, descriptors);
  ::alarm(0);
  if (!request) return std::unexpected(request.error());
  if (!record(notice, "runs " + describe(*request) + " for " + caller))
    return errno_failure(
        "the command was not run, because the root helper must log each command and cannot write to the "
        "systemd journal");
  return start_command(*request, descriptors);
}

int serve_request(int connection) {
  (void)::signal(SIGPIPE, SIG_IGN);
  const Outcome<std::string> caller = check_caller(connection);
  if (!caller) return refuse(connection, {no_helper, caller.error()});
  const Outcome<RunningCommand> command = receive_and_start(connection, *caller);
  if (!command) return refuse(connection, {cannot_run, command.error()});
  const std::optional<int> status = wait_for_command(*command, connection);
  if (!status) {
    record(warning,
           "the calling p2p_as_root process has ended; stopping its root command and all processes that the "
           "command started");
    stop_command(*command);
    return 0;
  }
  send_response(connection, {*status, wait_for_background_jobs(command->pid) ? "" : jobs_continue});
  record(info, "the command exited with status " + std::to_string(*status));
  wait_for_descendants();
  return 0;
}

}  // namespace

int serve(int connection) {
  const int status = serve_request(connection);
  unmount_private_folders();
  return status;
}

}  // namespace p2p::root_helper
