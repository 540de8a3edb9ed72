#include "jobs/machine/command_task.hpp"

#include <array>
#include <future>
#include <list>

#include <p2p/detail/attachment.hpp>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/stat.h>

#include "base/files/file_io.hpp"
#include "channel/sockets.hpp"
#include "jobs/machine/task_command.hpp"
#include "jobs/planning/job_request.hpp"

namespace p2p {
namespace {

/// How long the task waits for a release: after the command's end, and after that end has been read. Meanwhile it costs
/// an idle process and up to 14 MiB of output.
constexpr std::chrono::minutes time_to_collect{24 * 60}, time_to_release{10};
constexpr std::chrono::milliseconds time_for_node{10'000}, expiry_check_interval{2000};
constexpr std::size_t max_task_connections = 32;  // each has a thread
constexpr std::size_t max_task_script = std::size_t{2} << 20, max_task_read = std::size_t{2} << 20;

class CommandServer {
 public:
  CommandServer(TaskContext& task, const std::string& script) : task_(task), command_(task, script) {}

  void run() {
    while (!is_expired()) {
      std::array<pollfd, 2> watched{{{task_.descriptors[0].get(), POLLIN, 0}, {released_.get(), POLLIN, 0}}};
      (void)::poll(watched.data(), watched.size(), static_cast<int>(expiry_check_interval.count()));
      if (watched[1].revents != 0) return;
      if (UniqueFd socket = accept_connection(task_.descriptors[0].get())) add(std::move(socket));
    }
  }

 private:
  [[nodiscard]] bool is_expired() {
    if (!command_.has_ended()) return false;
    const Instant now = task_.clock.now();
    expires_ = std::min(expires_, now + (is_end_read_ ? time_to_release : time_to_collect));
    struct stat file{};  // once the socket's file has been removed, nobody can connect
    return now >= expires_ || (::fstat(task_.descriptors[1].get(), &file) == 0 && file.st_nlink == 0);
  }

  /// A connection that cannot be served is closed, and the node tries again.
  void add(UniqueFd socket) {
    std::erase_if(connections_, [](const std::future<void>& each) {
      return each.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
    });
    if (connections_.size() >= max_task_connections) return;
    try {
      connections_.push_back(
          std::async(std::launch::async, &CommandServer::serve, this, Channel(std::move(socket))));
    } catch (const std::system_error&) {  // NOLINT(bugprone-empty-catch): as above
    }
  }

  void serve(Channel&& connection) {
    Channel channel = std::move(connection);  // closed on return, before the future is collected
    channel.set_timeout(time_for_node);
    const Result<Value> request = channel.receive_message();
    if (!request) return;
    const std::string verb = text_in((*request)["do"]);
    if (verb == "read") return send_output(channel, *request);
    if (verb == "input") return command_.feed(channel);
    if (verb == "stop") return (void)channel.send(Value{{"stopped", command_.cancel()}});
    if (verb != "release")
      return (void)channel.send_error({Errc::invalid_request, "unknown request " + verb});
    (void)channel.send(Value::object());
    if (command_.has_ended()) (void)::eventfd_write(released_.get(), 1);
  }

  void send_output(Channel& channel, const Value& request) {
    const Value item = command_.read(unsigned_in(request["after"]),
                                     std::min<std::size_t>(unsigned_in(request["max_bytes"]), max_task_read));
    if (const std::string* bytes = detail::attachment_of(item); bytes != nullptr && !bytes->empty())
      channel.queue(Channel::Type::data, *bytes);
    if (channel.send(detail::without_attachment(item)) && !item["ended"].is_null()) is_end_read_ = true;
  }

  TaskContext& task_;
  TaskCommand command_;
  const UniqueFd released_{::eventfd(0, EFD_CLOEXEC)};
  std::atomic<bool> is_end_read_ = false;
  Instant expires_ = Instant::max();
  std::list<std::future<void>> connections_;
};

}  // namespace

int serve_command(TaskContext& task) {
  if (task.descriptors.size() != 3) return 1;
  const Result<std::string> script = read_at(task.descriptors[2].get(), 0, max_task_script, "script");
  if (!script) return 1;
  (void)::umask(task.command_umask);
  CommandServer(task, *script).run();
  return 0;
}

}  // namespace p2p
