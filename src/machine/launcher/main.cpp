// p2p_launch. systemd starts `p2p_launch --serve` for each connection to p2p-admin-launch.socket, with the connection as
// stdin and the journal as stderr.
#include <csignal>
#include <cstdio>
#include <vector>

#include <sys/stat.h>
#include <unistd.h>

#include "launcher/account_files.hpp"
#include "launcher/actions.hpp"
#include "root_helper/connection.hpp"
#include "root_helper/passed_file.hpp"

namespace p2p::launcher {
namespace {

constexpr unsigned request_seconds = 10, work_seconds = 600;

constexpr const char* usage = R"(usage: p2p_launch purge PORT SERVICE

Deletes the account and all data of a removed service that had its own account
on this machine. PORT is that of its node. Run it as root or as p2p_admin.

Example:
  grep ^p2ps- /etc/passwd
  p2p_launch purge 8001 shop
)";

void report(const std::string& line) { (void)std::fputs(line.c_str(), stderr); }

bool send_line(int connection, const std::string& line) {
  return ::write(connection, line.data(), line.size()) == std::ssize(line);
}

/// A line that is incomplete or too long has no newline, so the parsers refuse it.
std::string receive_line(int connection) {
  std::string line;
  for (char c = 0; c != '\n' && line.size() < max_line_bytes && ::read(connection, &c, 1) == 1;) line += c;
  return line;
}

/// It takes as long as the caller needs to write its backup. The group of the socket is not enough, because only the node's user
/// can run code under the account.
Outcome<Answer> send_data(int connection, const Request& service) {
  const Outcome<UserIds> node = find_node_user();
  if (!node) return std::unexpected(node.error());
  if (root_helper::uid_of_peer(connection) != node->uid)
    return std::unexpected("read: permission denied; only the user p2p_admin may read the data of services");
  ::alarm(0);
  send_account_files(connection, service, find_account(service));
  return Answer{};
}

Outcome<Answer> answer_caller(int connection) {
  const Outcome<std::string> caller = root_helper::check_caller(connection);
  if (!caller) return std::unexpected(caller.error());
  ::alarm(request_seconds);
  const std::string line = receive_line(connection);
  ::alarm(work_seconds);
  const bool is_read = line.starts_with(read_prefix);
  const Outcome<Request> request = is_read ? parse_read_request(line) : parse_request(line);
  if (!request) return std::unexpected(request.error());
  report(*caller + ": " + line);
  return is_read ? send_data(connection, *request) : perform(*request);
}

int serve(int connection) {
  const Outcome<Answer> answer = answer_caller(connection);
  if (!answer) report(encode_answer(answer));
  send_line(connection, encode_answer(answer));  // a caller that has left no longer needs it
  ::alarm(0);                                    // setting files aside may mean copying them to another disk
  if (answer) remove_unused_folders();
  return answer ? 0 : 1;
}

/// Root needs no socket, so this also works while that is off.
Outcome<Answer> submit(const std::string& line) {
  const Outcome<Request> request = parse_request(line);
  if (!request) return std::unexpected(request.error());
  if (::geteuid() == 0) return perform(*request);
  const Outcome<UniqueFd> connection = root_helper::connect_to_helper(socket_path);
  if (!connection) return std::unexpected(connection.error() + "; run this as root");
  if (!send_line(connection->get(), line)) return root_helper::errno_failure(socket_path);
  return parse_answer(receive_line(connection->get()));
}

int run(const std::vector<std::string>& words) {
  if (words.size() == 1 && words[0] == "--serve") return serve(STDIN_FILENO);
  if (words.size() == 1 && words[0] == "--help") return std::fputs(usage, stdout) < 0 ? 1 : 0;
  if (words.size() != 3 || words[0] != "purge") {
    report(usage);
    return 2;
  }
  const Outcome<Answer> answer = submit("purge " + words[1] + ' ' + words[2] + '\n');
  report(answer ? "deleted the account and data of " + words[2] + '\n'
                : "p2p_launch: " + answer.error() + '\n');
  return answer ? 0 : 1;
}

}  // namespace
}  // namespace p2p::launcher

int main(int argc, char** argv) {
  (void)std::signal(SIGPIPE, SIG_IGN);
  ::umask(022);
  return p2p::launcher::run({argv + 1, argv + argc});
}
