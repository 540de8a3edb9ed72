#include "data_archive/archive_tasks.hpp"

#include <filesystem>

#include <fcntl.h>
#include <fmt/format.h>

#include "archive/folder_tar.hpp"
#include "base/files/file_io.hpp"
#include "data_archive/archive_risks.hpp"
#include "data_archive/data_writers.hpp"
#include "data_archive/restore_folder.hpp"
#include "launcher/data_folder.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

/// A client that stops reading must not keep the copy stopped for long.
constexpr std::chrono::minutes longest_stall_while_stopped{1}, longest_stall{10};
constexpr std::chrono::seconds longest_drain{10};
/// The client gets the number of the others.
constexpr std::size_t max_archive_warnings = 1000;

static_assert(std::string_view(tar_notes_folder).starts_with(launcher::restore_folder_name));

std::string data_path_of(const TaskContext& task) {
  constexpr std::string_view prefix = "DATA_DIR=";
  for (const std::string& variable : task.user.environment)
    if (variable.starts_with(prefix)) return variable.substr(prefix.size());
  return {};
}

std::string service_of(const TaskContext& task) {
  const Value& service = task.params["service"];
  return service.is_string() ? service.as_string() : "SERVICE";
}

/// Only an estimate, for the client's progress.
std::uint64_t estimate_data_size(const std::string& path) {
  namespace fs = std::filesystem;
  std::uint64_t total = 0;
  std::error_code error, ignored;
  for (fs::recursive_directory_iterator entry(path, fs::directory_options::skip_permission_denied, error),
       end;
       !error && entry != end; entry.increment(error)) {
    if (entry.depth() == 0 && !launcher::is_data(entry->path().filename().native()))
      entry.disable_recursion_pending();
    if (!fs::is_regular_file(entry->symlink_status(ignored))) continue;
    if (const std::uintmax_t size = entry->file_size(ignored); !ignored) total += size;
  }
  return total;
}

Value done_message(const TarTotals& totals) {
  return Value{{"op", "done"},
               {"entries", totals.entries},
               {"bytes", totals.bytes},
               {"archive", totals.manifest ? totals.manifest->to_value() : Value()}};
}

/// What backups and restores have in common: their two connections, their warnings and their end.
class ArchiveSession {
 public:
  explicit ArchiveSession(TaskContext& task)
      : client(task.channel),
        service(service_of(task)),
        accepted_(Acceptance::read(task.params["accept"]).value_or(Acceptance())),
        node_(task.descriptors.empty() ? UniqueFd() : std::move(task.descriptors[0])) {
    client.set_timeout(longest_stall);
  }

  Channel& client;
  const std::string service;
  bool was_running = false;  ///< the copy, when `stop_copy` stopped it
  bool has_killed_writer = false;

  /// Every backup after a restore meets the restore's folder, which is no reason for a warning.
  [[nodiscard]] TarOptions tar_options(bool is_backup) {
    return {.left_out = {{launcher::restore_folder_name,
                          is_backup ? "" : "it is for the data that a restore sets aside"},
                         {launcher::lost_and_found_name, "it belongs to the file system"}},
            .warn = [this](const std::string& text) { warn(text); },
            .admit =
                [this](const std::optional<TarManifest>& manifest) {
                  return accepted_.check(archive_risks(service, manifest));
                }};
  }

  /// They are sent at the end, because a client that is sending may not be reading.
  void warn(const std::string& text) {
    if (++warning_count_ <= max_archive_warnings) warnings_.push_back(text);
  }

  Result<Value> ask_node(const Value& request) {
    const Result<void> sent = node_.send(request);
    return sent ? node_.receive_message() : fail(sent.error());
  }

  Result<void> stop_copy(const std::string& path) {
    client.set_timeout(longest_stall_while_stopped);
    if (auto told = client.send(Value{{"op", "stopping"}}); !told) return told;
    const Result<Value> stopped = ask_node(Value{{"op", "stop"}});
    if (!stopped) return fail(stopped.error());
    was_running = (*stopped)["was_running"] == Value(true);
    if (const Value& warning = (*stopped)["warning"]; warning.is_string()) warn(warning.as_string());
    has_killed_writer = (*stopped)["has_killed_writer"] == Value(true);
    if (const std::vector<std::string> others = processes_with_data(path); !others.empty())
      warn(
          "commands or shells in the service's environment are still running, and may write to its former or "
          "present data: " +
          names_text(others, 10));
    // The wait may have been long. A restore whose user has given up meanwhile must not replace anything.
    if (auto received = client.try_receive(); !received) return fail(received.error());
    return {};
  }

  /// Lets the node start the copy, and returns the copy's state. The client cannot delay this.
  Result<Value> finish(const Result<TarTotals>& totals) {
    if (!totals) return ask_node(Value{{"op", "finish"}, {"error", totals.error().message()}});
    client.queue(Value{{"op", "starting"}});
    (void)client.flush_some();
    Value request{{"op", "finish"}, {"entries", totals->entries}, {"bytes", totals->bytes}};
    if (const auto& manifest = totals->manifest; manifest && manifest->service == service)
      request.set("archived_at", manifest->time);
    Result<Value> copy = ask_node(request);
    if (copy && (*copy)["warning"].is_string()) warn((*copy)["warning"].as_string());
    return copy;
  }

  [[nodiscard]] std::string way_back(const std::string& path) const {
    return fmt::format(
        "run `tar c -C {0} . | p2p_admin service restore {1} - --accept data:{1}` as root on the copy's "
        "machine",
        path, service);
  }

  /// Returns the task's exit status. `success` and `failure` say what has become of the data.
  int report(const Result<TarTotals>& totals, const Result<Value>& copy, std::string_view success,
             std::string_view failure, const std::string& former = {}) {
    if (totals && copy)
      return send_last(done_message(*totals)
                           .set("state", (*copy)["state"])
                           .set("former", former.empty() ? Value() : Value(former)));
    const Error& cause = totals ? copy.error() : totals.error();
    std::string text = totals ? std::string(success) : fmt::format("{}: {}", failure, cause.message());
    if (!former.empty())
      text += " (the former data is in " + former + "; to go back, " + way_back(former) + ')';
    if (!copy)
      text += (totals ? ", but the copy" : "; the copy") + (" is not running: " + copy.error().message());
    return send_last(fail(cause.code(), text, cause.detail()));
  }

  int send_last(const Result<Value>& result) {
    for (const std::string& text : warnings_) client.queue(Value{{"op", "warning"}, {"text", text}});
    if (const std::size_t more = warning_count_ - warnings_.size(); more > 0)
      client.queue(
          Value{{"op", "warning"}, {"text", fmt::format("{} further warnings are not shown", more)}});
    const Result<void> sent = result ? client.send(*result) : client.send_error(result.error());
    return result && sent ? 0 : 1;
  }

  /// Closing a connection with unread input could make the client lose the error.
  void drain_client(const Clock& clock) {
    client.set_timeout(longest_drain);
    for (const Instant end = clock.now() + longest_drain; clock.now() < end;)
      if (!client.receive()) return;
  }

 private:
  const Acceptance accepted_;
  Channel node_;
  std::vector<std::string> warnings_;
  std::size_t warning_count_ = 0;
};

Result<TarTotals> send_data_folder(ArchiveSession& session, const TaskContext& task) {
  const std::string path = data_path_of(task);
  const bool is_live = task.params["live"] == Value(true);
  const UniqueFd folder(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!folder) return system_failure(path, "open");
  // After the loss of a disk, an empty archive would take the place of the last good one.
  const auto no_data = [&] {
    return fail(Errc::not_found,
                fmt::format("{} is empty; `p2p_admin deploy ls {}` lists the machines that have data", path,
                            session.service));
  };
  // Such a copy would not start again with an empty folder.
  if (task.params["expects_files"] == Value(true) && launcher::has_files(path) == false) return no_data();
  Result<void> ready = session.client.send(Value{{"op", "begin"}, {"size", estimate_data_size(path)}});
  if (ready && !is_live) ready = session.stop_copy(path);
  if (!ready) return fail(ready.error());
  // Otherwise only now, because a program such as Redis may write its first file as it stops.
  if (launcher::has_files(path) == false) return no_data();
  const DataStamp before = is_live ? DataStamp() : stamp_of_data(path);
  const auto send = [&](std::string_view bytes) -> Result<void> {
    Result<void> sent = session.client.send(Channel::Type::data, bytes);
    if (sent || sent.error().code() != Errc::timeout) return sent;
    return fail(Errc::timeout,
                is_live
                    ? "the client has read nothing for ten minutes"
                    : "the client has read nothing for one minute; write to a faster file, or use --live");
  };
  const TarManifest manifest{.service = session.service,
                             .node = string_or_empty(task.params["node"]),
                             .version = string_or_empty(task.params["version"]),
                             .time = rfc3339(task.clock.wall()),
                             .is_live = is_live};
  Result<TarTotals> totals =
      write_folder_tar(folder.get(), manifest, send, session.tar_options(/*is_backup=*/true));
  if (!totals) return totals;
  if (totals->entries == 0) return no_data();
  if (const DataStamp after = is_live ? DataStamp() : stamp_of_data(path); after.digest != before.digest)
    return fail(Errc::conflict, "the data has changed although the copy was stopped (the newest entry is " +
                                    after.newest + "); end whatever writes there, or use --live");
  if (auto ended = session.client.send(Channel::Type::end); !ended) return fail(ended.error());
  return totals;
}

/// The client sends `end` when it has stored the whole archive. The copy is no longer stopped meanwhile.
Result<void> await_archive_receipt(Channel& client) {
  client.set_timeout(longest_stall);
  const Result<void> flushed = client.flush();
  const Result<ChannelFrame> frame = flushed ? client.receive() : fail(flushed.error());
  if (frame && frame->type == Channel::Type::end) return {};
  return fail(frame ? Errc::invalid_request : frame.error().code(),
              "the client has not confirmed that it has the whole archive: " +
                  (frame ? std::string("expected `end`") : frame.error().message()));
}

/// Without a folder, the archive is only verified.
Result<TarTotals> receive_archive(ArchiveSession& session, std::optional<int> folder) {
  if (auto told = session.client.send(Value{{"op", "begin"}}); !told) return fail(told.error());
  const auto receive = [&]() -> Result<std::string_view> {
    for (;;) {
      const Result<ChannelFrame> frame = session.client.receive();
      if (!frame) return fail(frame.error());
      if (frame->type == Channel::Type::end) return std::string_view();
      if (frame->type != Channel::Type::data) return fail(Errc::invalid_request, "expected data or its end");
      if (!frame->body.empty()) return frame->body;
    }
  };
  const TarOptions options = session.tar_options(/*is_backup=*/false);
  Result<TarTotals> totals =
      folder ? read_folder_tar(receive, *folder, options) : verify_folder_tar(receive, options);
  if (totals && totals->entries == 0)
    return fail(Errc::invalid_params, "the archive has no files; use another backup");
  return totals;
}

Result<TarTotals> receive_data_folder(ArchiveSession& session, RestoreFolder& folder) {
  if (auto noted = session.ask_node(Value{{"op", "receive"}}); !noted) return fail(noted.error());
  if (auto discarded = folder.discard_outdated(); !discarded) session.warn(discarded.error().message());
  const Result<UniqueFd> incoming = folder.begin();
  if (!incoming) return fail(incoming.error());
  Result<TarTotals> totals = receive_archive(session, incoming->get());
  if (!totals) return totals;
  if (auto synced = folder.sync_incoming(); !synced) return fail(synced.error());
  return totals;
}

/// Returns whether the archive resembles the data that has been set aside.
bool review_restore(ArchiveSession& session, const RestoreFolder& folder,
                    const RestoreFolder::Settled& settled) {
  if (!settled.kept.empty())
    session.warn(fmt::format(
        "the data from before an earlier restore stays in {}, because the copy is not known to have worked "
        "with what replaced it; to go back to it, {}",
        settled.kept, session.way_back(settled.kept)));
  return !folder.is_unlike_archive(settled.kept) && !folder.is_unlike_archive(settled.former);
}

}  // namespace

int serve_backup(TaskContext& task) {
  ArchiveSession session(task);
  Result<TarTotals> totals = send_data_folder(session, task);
  const Result<Value> copy = session.finish(totals);
  if (totals) {
    Value receipt{{"op", "receipt"}};
    if (auto received = await_archive_receipt(session.client); !received) {
      receipt.set("error", received.error().message());
      totals = fail(received.error());
    }
    // If the node has stopped meanwhile, it has recorded that.
    if (copy) (void)session.ask_node(receipt);
  }
  if (totals && copy && session.has_killed_writer)
    return session.send_last(
        fail(Errc::unavailable,
             "the archive is complete, but the copy was killed, so both may lack its last writes"));
  return session.report(totals, copy, "the archive is complete", "the backup has failed");
}

int serve_restore(TaskContext& task) {
  constexpr std::string_view success = "the data is restored", failure = "nothing was replaced";
  ArchiveSession session(task);
  Result<RestoreFolder> folder = RestoreFolder::open(data_path_of(task));
  if (!folder) {
    const Result<TarTotals> none = fail(folder.error());
    return session.report(none, session.finish(none), success, failure);
  }
  // The node knows of all interrupted restores, unless its state was lost or an earlier release has run meanwhile.
  Result<TarTotals> totals =
      folder->is_interrupted()
          ? fail(Errc::conflict, fmt::format("DATA_DIR/{} has data from an interrupted restore; move that "
                                             "folder elsewhere or delete it",
                                             launcher::restore_folder_name))
          : receive_data_folder(session, *folder);
  if (totals)
    if (auto stopped = session.stop_copy(data_path_of(task)); !stopped) totals = fail(stopped.error());
  RestoreFolder::Settled outcome;
  if (totals) {
    const Result<void> exchanged = folder->exchange(session.was_running);
    const Result<RestoreFolder::Settled> settled = folder->settle();
    if (!settled)
      return session.send_last(
          fail(settled.error().code(),
               "the copy stays stopped until its node has completed or undone the restore: " +
                   settled.error().message()));
    if (!settled->is_replaced)
      totals = fail(exchanged ? Error(Errc::conflict, "another process has changed the folder")
                              : exchanged.error());
    outcome = *settled;
  }
  const bool is_plausible = totals && review_restore(session, *folder, outcome);
  if (!totals && !folder->is_interrupted())  // the copy may need the room
    if (auto tidied = folder->tidy(); !tidied) session.warn(tidied.error().message());
  const Result<Value> copy = session.finish(totals);
  if (is_plausible && copy && (*copy)["state"] == Value("running"))
    if (auto noted = folder->note_proven(); !noted) session.warn(noted.error().message());
  const int status = session.report(totals, copy, success, failure, outcome.former);
  // Deleting what earlier restores have set aside can take much longer than this restore, so the client does not wait. The
  // next restore tries again, and reports a failure.
  if (totals)
    (void)folder->tidy();
  else
    session.drain_client(task.clock);
  return status;
}

int serve_archive_verification(TaskContext& task) {
  ArchiveSession session(task);
  const Result<TarTotals> totals = receive_archive(session, std::nullopt);
  if (totals) return session.send_last(done_message(*totals));
  const int status = session.send_last(fail(totals.error()));
  session.drain_client(task.clock);
  return status;
}

int serve_restore_recovery(TaskContext& task) {
  Result<RestoreFolder> folder = RestoreFolder::open(data_path_of(task));
  const Result<RestoreFolder::Settled> settled = folder ? folder->settle() : fail(folder.error());
  if (!settled) {
    (void)task.channel.send_error(settled.error());
    return 1;
  }
  (void)folder->tidy();  // the next restore tries again, and reports a failure
  return task.channel.send(Value{{"completed", settled->is_replaced}}) ? 0 : 1;
}

}  // namespace p2p
