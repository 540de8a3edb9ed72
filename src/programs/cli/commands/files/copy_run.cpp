#include "cli/commands/files/copy_run.hpp"

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <list>
#include <thread>

#include <fcntl.h>
#include <sys/eventfd.h>

#include "base/files/file_io.hpp"
#include "cli/commands/files/copy_report.hpp"
#include "cli/connection/channel_watch.hpp"
#include "cli/connection/interruptible.hpp"
#include "cli/output/errors.hpp"
#include "files/copy_spread.hpp"
#include "files/file_names.hpp"
#include "files/tree_receiver.hpp"
#include "files/tree_sender.hpp"
#include "net/loop/fd_watch.hpp"

namespace p2p {
namespace {

/// With less, sending to all nodes at once is faster than waiting for the first ones.
constexpr std::uint64_t min_passed_on_copy = std::uint64_t{4} << 20;
constexpr std::chrono::milliseconds copy_progress_interval{200};
/// The relay is checked again after so long, because a long copy outlasts a token, and perhaps the coordinator.
constexpr std::chrono::seconds relay_check_interval{2};
/// A finished copy waits so long for the end of its channel, after which its connection can serve the next node.
constexpr std::chrono::seconds close_mark_time{2};

/// Several nodes need standard input, which can be read only once. The file has no name, so nothing is left behind.
Result<UniqueFd> spool_stdin(P2PClient& client) {
  std::error_code unusable;
  const std::string folder = std::filesystem::temp_directory_path(unusable);
  UniqueFd spool(::open(folder.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600));
  if (!spool) return file_failure("TMPDIR", "storing standard input");
  Result<void> stored;
  const Result<void> ran = run_interruptibly(client, [&](int interrupt) {
    stored =
        PieceReader(interrupt).read_stream(STDIN_FILENO, -1, "standard input", [&](std::string_view piece) {
          return write_all(spool.get(), piece, "the copy of standard input in " + folder);
        });
  });
  if (!ran || !stored) return fail(ran ? stored.error() : ran.error());
  return spool;
}

struct CopySize {
  std::uint64_t all = 0, passable = 0;
};

CopySize measure_sources(const std::vector<CopySource>& sources, int interrupt) {
  CopySize size;
  SourceTree tree(sources);
  while (const std::optional<SourceEntry> entry = tree.next()) {
    if (is_interrupted(interrupt)) break;
    const std::uint64_t bytes = entry->offer.size.value_or(0);
    size.all += bytes;
    if (bytes >= min_passed_file) size.passable += bytes;
  }
  return size;
}

bool is_connection_loss(const Error& error) {
  return error.code() == Errc::node_unreachable || error.code() == Errc::timeout;
}

class CopyRun {
 public:
  CopyRun(CliContext& cli, NodeSession& session, const CopyPlan& plan, const std::vector<CopyNode>& nodes,
          const std::string& user, CopyReport& report, int interrupt)
      : cli_(cli),
        session_(session),
        plan_(plan),
        nodes_(nodes),
        user_(user),
        report_(report),
        interrupt_(interrupt) {}

  /// `finished`: an eventfd, with which the threads wake this one. Fails if the relay refuses all channels.
  Result<void> run(CopySpread spread, int finished) {
    P2PClient& client = session_.client();
    while (true) {
      while (const std::optional<CopySpread::Step> step = spread.next()) {
        if (has_failure_ && spread.begins_batch(step->node) && !plan_.is_dry_run && !stopped_)
          is_skipping_ = true;
        if (is_skipping_ && !nodes_[step->node].is_off) {
          report_.skip_node(step->node);
          spread.finish(*step, false, false);
        } else if (plan_.opens_at_once) {
          start(*step, finished, client.unchecked_channel_access(), client.release_connection());
        } else {
          start(*step, finished, access_to(nodes_[step->node]));
        }
      }
      if (running_.empty()) return {};
      if (stopped_) {
        running_.front().thread.join();
      } else {
        const FdWatch watch(client.loop(), finished, [&client] { client.loop().stop(); });
        (void)client.wait(copy_progress_interval);
      }
      eventfd_t count = 0;
      (void)::eventfd_read(finished, &count);
      check_stop();
      if (is_unchecked_ && !running_.front().is_done) {
        report_.show_progress();
        continue;
      }
      if (std::exchange(is_unchecked_, false))
        if (auto checked = check_after_refusal(finished); !checked) return checked;
      running_.remove_if([&](Running& each) { return each.is_done && collect(each, spread); });
      report_.show_progress();
    }
  }

 private:
  struct IdleConnection {
    std::string address;
    StreamSocket socket;
  };
  struct Running {
    CopySpread::Step step;
    Result<void> copied;
    bool is_refused = false;  // its channel was not opened
    IdleConnection used;      // afterwards
    std::atomic<bool> is_done = false;
    std::jthread thread;
  };

  void check_stop() {
    const std::optional<Instant> deadline = session_.deadline();
    if (session_.client().cancelled())
      stopped_ = Error(Errc::cancelled, "interrupted; run the command again to resume");
    else if (deadline && cli_.clock.now() >= *deadline)
      stopped_ = Error(Errc::timeout, "not finished within --timeout; run the command again to resume");
    if (stopped_) (void)::eventfd_write(interrupt_, 1);
  }

  /// The check says whether the refusal concerns the whole command, and leads from a worker to the coordinator.
  Result<void> check_after_refusal(int finished) {
    if (!running_.front().is_refused || stopped_) return {};
    const CopySpread::Step step = running_.front().step;
    const std::string tried = session_.client().unchecked_channel_access().address;
    const Result<ChannelAccess> access = access_to(nodes_[step.node]);
    if (!access) return fail(access.error());
    if (access->address == tried) return {};
    running_.clear();
    start(step, finished, access);
    return {};
  }

  bool collect(Running& done, CopySpread& spread) {
    const bool was_stopped = !done.copied && done.copied.error().code() == Errc::cancelled;
    const CopyReport::Outcome outcome =
        report_.finish_node(done.step.node, was_stopped && stopped_ ? fail(*stopped_) : done.copied);
    if (!done.copied && !nodes_[done.step.node].is_off) relay_.reset();
    if (done.used.socket) idle_.push_back(std::move(done.used));
    has_failure_ = has_failure_ || outcome.has_failed;
    spread.finish(done.step, !outcome.has_failed && !nodes_[done.step.node].is_relay, outcome.used_source);
    return true;
  }

  Result<ChannelAccess> access_to(const CopyNode& node) {
    if (node.is_off) return fail(Errc::node_unreachable, "not copied: the machine is off");
    if (stopped_) return fail(*stopped_);
    if (unreachable_) return fail(*unreachable_);
    if (relay_ && !node.is_relay && cli_.clock.now() < relay_->checked_at + relay_check_interval)
      return relay_->access;
    Result<ChannelAccess> access = session_.channel_access(node.id, session_.timeout());
    if (!access && is_connection_loss(access.error())) unreachable_ = access.error();
    // A worker opens channels to itself, but to no other node.
    if (access && !node.is_relay) relay_ = CopyPlan::Relay{*access, cli_.clock.now()};
    return access;
  }

  StreamSocket take_idle(const std::string& address) {
    std::erase_if(idle_, [&](const IdleConnection& each) { return each.address != address; });
    if (idle_.empty()) return {};
    StreamSocket socket = std::move(idle_.back().socket);
    idle_.pop_back();
    return socket;
  }

  void start(const CopySpread::Step& step, int finished, Result<ChannelAccess> access,
             StreamSocket kept = {}) {
    if (access && !kept) kept = take_idle(access->address);
    Running& added = running_.emplace_back();
    added.step = step;
    added.thread =
        std::jthread([this, &added, finished, access = std::move(access), kept = std::move(kept)]() mutable {
          added.copied = access ? copy(*access, std::move(kept), added) : fail(access.error());
          added.is_done = true;
          (void)::eventfd_write(finished, 1);
        });
  }

  Result<void> copy(const ChannelAccess& access, StreamSocket kept, Running& running) {
    const CopySpread::Step& step = running.step;
    const CopyListener listener = report_.listener(step.node);
    const std::string& node = nodes_[step.node].id;
    CopyRequest request = plan_.request;
    if (step.source) request.source = nodes_[*step.source].id;
    report_.set_source(step.node, request.source);
    TreeOffers offers(plan_.sources);
    const std::string frames = step.source ? "" : offers.first_frames();  // they must not be repeated below
    const std::size_t at_once =
        std::min(CopySpread::max_running, plan_.batch > 0 ? plan_.batch : nodes_.size());
    const bool has_successor = step.node + at_once < nodes_.size();
    Result<Channel> channel =
        open_channel(access, {node, "files", user_, request.to_value(), frames, has_successor, interrupt_},
                     std::move(kept));
    if (!channel && step.source && channel.error().code() != Errc::cancelled) {
      const std::string why = channel.error().message();
      request.source.clear();
      channel = open_channel(access, {node, "files", user_, request.to_value(), "", false, interrupt_});
      if (channel) listener.on_fallback(why);
    }
    running.is_refused = !channel && !is_connection_loss(channel.error());
    // With a cause, the connection has failed, perhaps after the first frames; otherwise a node has responded.
    if (!channel && !frames.empty() &&
        (channel.error().code() == Errc::timeout || channel.error().detail()["reason"].is_string()))
      return fail(with_unknown_changes(channel.error()));
    if (!channel) return fail(channel.error());
    Result<void> copied = watch_.during(access, *channel, [&] {
      return transfer(*channel, node, offers, !request.source.empty(), listener);
    });
    if (!copied) return fail(with_unknown_changes(copied.error()));
    running.used = {access.address, std::move(*channel).release(close_mark_time)};
    return {};
  }

  [[nodiscard]] Error with_unknown_changes(const Error& error) const {
    if (!is_connection_loss(error) || plan_.request.is_dry_run ||
        plan_.direction != CopyPlan::Direction::to_nodes)
      return error;
    return {error.code(), error.message() + "; more files may have changed than are counted", error.detail()};
  }

  Result<void> transfer(Channel& channel, const std::string& node, TreeOffers& offers, bool has_other_source,
                        const CopyListener& listener) {
    if (plan_.direction == CopyPlan::Direction::to_nodes)
      return send_tree(channel, {plan_.sources, has_other_source, &digests_, interrupt_, &offers}, listener);
    if (plan_.direction == CopyPlan::Direction::from_nodes) return fetch(channel, node, listener);
    return receive_stream(channel, [&](std::string_view piece) {
      listener.on_bytes(piece.size(), false);
      return write_stdout(piece, interrupt_);
    });
  }

  Result<void> fetch(Channel& channel, const std::string& node, const CopyListener& listener) const {
    ReceiveOptions options = plan_.local;
    options.interrupt = interrupt_;
    if (plan_.has_node_folders) options.target.subfolder = node;
    if (node.contains('/') || !is_path_below(node))
      return fail(
          Errc::forbidden,
          "not copied: the node's id cannot be used as a folder name, because it is . or .. or contains a "
          "slash; give the node another id with --node-id, or copy one file to standard output with - as the "
          "target");
    return receive_tree(channel, options, &listener);
  }

  CliContext& cli_;
  NodeSession& session_;
  const CopyPlan& plan_;
  const std::vector<CopyNode>& nodes_;
  const std::string& user_;
  CopyReport& report_;
  const int interrupt_;
  DigestCache digests_;
  std::optional<CopyPlan::Relay> relay_ = plan_.relay;
  bool is_unchecked_ = plan_.opens_at_once;
  bool has_failure_ = false, is_skipping_ = false;
  std::optional<Error> stopped_;
  std::optional<Error>
      unreachable_;  // no coordinator responds, so the remaining nodes do not each wait for one
  ChannelWatch watch_{cli_.clock};
  std::vector<IdleConnection> idle_;
  std::list<Running> running_;
};

}  // namespace

Result<int> run_copy(CliContext& cli, NodeSession& session, CopyPlan plan, std::vector<CopyNode> nodes,
                     const std::string& user, bool lists_files) {
  const UniqueFd interrupt(::eventfd(0, EFD_CLOEXEC)), finished(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  if (!interrupt || !finished) return system_failure("cp", "eventfd");
  Result<UniqueFd> spool;
  if (plan.reads_stdin() && nodes.size() > 1) {
    spool = spool_stdin(session.client());
    if (!spool) return fail(spool.error());
    plan.sources = {{plan.sources[0].path, spool->get(), true}};
  }
  const bool may_pass_on = nodes.size() > CopySpread::client_copies && !plan.is_dry_run;
  CopySize size;
  if (may_pass_on || cli.terminal.info().err_is_terminal)
    if (auto ran = run_interruptibly(session.client(),
                                     [&](int stop) { size = measure_sources(plan.sources, stop); });
        !ran)
      return fail(ran.error());
  std::ranges::sort(nodes, {},
                    [](const CopyNode& node) { return std::tie(node.is_off, node.is_relay, node.id); });
  std::vector<std::string> ids;
  ids.reserve(nodes.size());
  for (const CopyNode& node : nodes) ids.push_back(node.id);
  CopyReport report(cli, ids,
                    {.is_dry_run = plan.is_dry_run,
                     .lists_files = lists_files,
                     .keeps_stdout = plan.direction == CopyPlan::Direction::to_stdout,
                     .is_sandboxed = user.empty(),
                     .all_bytes = size.all});
  const Result<void> ran =
      CopyRun(cli, session, plan, nodes, user, report, interrupt.get())
          .run(CopySpread(nodes.size(), may_pass_on && size.passable >= min_passed_on_copy, plan.batch),
               finished.get());
  report.clear_progress();
  if (!ran) return fail(ran.error());
  const int status = report.finish();
  return status != 0 && session.client().cancelled() ? exit_interrupted : status;
}

}  // namespace p2p
