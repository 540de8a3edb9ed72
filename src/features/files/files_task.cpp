#include "files/files_task.hpp"

#include <algorithm>
#include <filesystem>

#include <pwd.h>

#include "base/files/read_text.hpp"
#include "files/copy_report.hpp"
#include "files/copy_request.hpp"
#include "files/file_names.hpp"
#include "files/pieces.hpp"
#include "files/tree_receiver.hpp"
#include "files/tree_sender.hpp"

namespace p2p {
namespace {

/// After so long without a byte from the node that serves pieces, the client sends the rest.
constexpr std::chrono::seconds piece_source_timeout{30};

/// As with scp, a relative path starts in the account's home directory.
std::string path_from_home(const TaskContext& task, const std::string& path) {
  if (path.starts_with('/')) return path;
  if (path == "~") return task.user.home;
  return task.user.home + '/' + (path.starts_with("~/") ? path.substr(2) : path);
}

Result<void> expand_other_home(std::string& path) {
  if (!names_other_home(path)) return {};
  const std::string name = path.substr(1, path.find('/') - 1);
  const passwd* const account =
      ::getpwnam(name.c_str());  // NOLINT(concurrency-mt-unsafe): no other thread runs yet
  if (account == nullptr)
    return fail(Errc::invalid_params, shown_bytes(path + ": there is no user " + name +
                                                  "; for a file or folder with this name, write ./" + path));
  path.replace(0, name.size() + 1, std::string(account->pw_dir) + (path.contains('/') ? "" : "/"));
  return {};
}

/// With systemd's PrivateTmp, a copy succeeds in a folder that nobody else on the machine sees.
void warn_of_private_tmp(TaskContext& task, const std::vector<std::string>& paths) {
  for (const std::string folder : {"/tmp", "/var/tmp"}) {
    const auto is_inside = [&](const std::string& path) {
      return (std::filesystem::path(path_from_home(task, path)).lexically_normal().native() + '/')
          .starts_with(folder + '/');
    };
    if (std::ranges::none_of(paths, is_inside)) continue;
    const std::string mounts = read_text("/proc/self/mountinfo");
    const std::size_t mount =
        mounts.rfind("/tmp " + folder + ' ');  // the mounted folder, and where it is mounted
    if (mount == mounts.npos || mounts.find("/systemd-private-", mounts.rfind('\n', mount) + 1) > mount)
      continue;
    const std::string text = folder +
                             " is a private folder of the node's sandbox, which is emptied when the node "
                             "restarts; for the machine's " +
                             folder + ", add --as USER";
    task.channel.queue(CopyMessage{.op = CopyMessage::Op::warning, .text = text}.to_value());
  }
}

Result<void> send_requested(TaskContext& task, const CopyRequest& request, CopyReporter& reporter) {
  warn_of_private_tmp(task, request.from);
  SendOptions options;
  options.on_source = std::bind_front(&CopyReporter::add, &reporter);
  for (const std::string& path : request.from) options.sources.push_back({path_from_home(task, path)});
  return send_tree(task.channel, options, {});
}

Result<void> receive_requested(TaskContext& task, const CopyRequest& request, const CopyTarget& target,
                               CopyReporter& reporter) {
  const Result<WantedAttributes> attributes = WantedAttributes::read(request.owner, request.mode);
  if (!attributes) return fail(attributes.error());
  warn_of_private_tmp(task, {request.to});
  std::optional<Channel> other_node;
  if (!task.descriptors.empty())
    other_node.emplace(std::move(task.descriptors[0])).set_timeout(piece_source_timeout);
  const ReceiveOptions options{.target = target,
                               .attributes = *attributes,
                               .is_dry_run = request.is_dry_run,
                               .wants_diff = request.wants_diff,
                               .is_in_place = request.is_in_place,
                               .keeps_backup = request.keeps_backup,
                               .validation = {request.validate, task.user.environment, task.channel.fd()},
                               .on_reply = std::bind_front(&CopyReporter::add, &reporter)};
  return receive_tree(task.channel, options, nullptr, other_node ? &*other_node : nullptr);
}

Result<void> run_files_task(TaskContext& task, CopyReporter& reporter) {
  Result<CopyRequest> request = CopyRequest::parse(task.params["request"]);
  if (!request) return fail(request.error());
  for (std::string& path : request->from)
    if (auto expanded = expand_other_home(path); !expanded) return expanded;
  if (auto expanded = expand_other_home(request->to); !expanded) return expanded;
  if (!request->from.empty()) return send_requested(task, *request, reporter);
  const CopyTarget target{
      path_from_home(task, request->to), request->kind, {}, {}, request->follows_links, request->is_literal};
  return task.params["serves_pieces"] == Value(true) ? serve_pieces(task.channel, target)
                                                     : receive_requested(task, *request, target, reporter);
}

}  // namespace

int serve_files(TaskContext& task) {
  UniqueFd node;
  if (task.params["reports"] == Value(true) && !task.descriptors.empty()) {
    node = std::move(task.descriptors.back());
    task.descriptors.pop_back();
  }
  CopyReporter reporter(std::move(node));
  const Result<void> done = run_files_task(task, reporter);
  reporter.finish(done);
  if (done) return 0;
  task.channel.set_timeout(piece_source_timeout);
  // Closing while the other end still sends would reset the connection, and could discard the error.
  if (task.channel.send_error(done.error()))
    while (task.channel.receive()) continue;
  return 1;
}

}  // namespace p2p
