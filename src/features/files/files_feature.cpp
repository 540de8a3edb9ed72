#include "files/files_feature.hpp"

#include "channel/sockets.hpp"
#include "files/copy_report.hpp"
#include "files/copy_request.hpp"
#include "files/piece_links.hpp"
#include "model/rights.hpp"
#include "net/loop/fd_watch.hpp"

namespace p2p {
namespace {

/// A copy whose audit record is still to be written.
struct WatchedCopy {
  WatchedCopy(Loop& loop, UniqueFd socket, AuditEvent start, Job on_readable)
      : task(std::move(socket)), watch(loop, task.fd(), std::move(on_readable)), event(std::move(start)) {}

  Channel task;
  FdWatch watch;
  AuditEvent event;
  AuditedCopy report;
};

class FilesFeature final : public Feature {
 public:
  FilesFeature(NodeContext& node, Loop& loop) : node_(node), loop_(loop), links_(node) {
    node.peers.accept(pieces_route, std::bind_front(&PieceLinks::accept, &links_));
    node.channels.add({.name = "files",
                       .open = std::bind_front(&FilesFeature::open, this),
                       .prepare = std::bind_front(&FilesFeature::add_ticket, this),
                       .admit = std::bind_front(&FilesFeature::admit, this),
                       .may_open_twice = true});
  }

  void begin_stop() override {
    links_.close_all();
    while (!copies_.empty()) read_report(copies_.begin()->first, /*is_last_look=*/true);
  }

 private:
  /// A copy that is passed on between nodes reads files on its source too.
  [[nodiscard]] Result<CallerPtr> admit(const ChannelRequest& channel) const {
    const Result<CopyRequest> request = CopyRequest::parse(channel.params);
    if (!request) return fail(request.error());
    Rights::Nodes nodes{channel.node};
    if (!request->source.empty() && !channel.is_relayed) nodes.push_back(request->source);
    Result<CallerPtr> admitted =
        node_.peers.rights().admit(channel.caller, {.action = Action::cp, .account = channel.user}, nodes);
    if (!admitted || request->validate.empty()) return admitted;
    admitted = node_.peers.rights().admit(*admitted, {.action = Action::run, .account = channel.user},
                                          {channel.node});
    if (!admitted)
      admitted.error().with("hint", "--validate runs a command; omit it, or ask an administrator");
    return admitted;
  }

  Result<void> add_ticket(ChannelRequest& channel) const {
    const Result<CopyRequest> request = CopyRequest::parse(channel.params);
    if (!request) return fail(request.error());
    if (request->source.empty()) return {};
    const auto& credential = channel.caller->credential;
    PieceTicket ticket{
        .id = channel.id,
        .source = request->source,
        .receiver = channel.node,
        .user = channel.user,
        .request =
            CopyRequest{.to = request->to, .kind = request->kind, .follows_links = request->follows_links}
                .to_value(),
        .subject = channel.caller->subject,
        .credential = credential ? credential->to_value() : Value()};
    Result<std::string> document = ticket.issue(node_.leadership.signer(), node_.clock.wall());
    if (!document) return fail(document.error());
    channel.params.set("ticket", *std::move(document));
    return {};
  }

  void open(const ChannelRequest& channel, SocketDone done) {
    const Result<CopyRequest> request = CopyRequest::parse(channel.params);
    if (!request) return done(fail(request.error()));
    TaskRequest task{.kind = "files",
                     .user = channel.user,
                     .params = Value{{"request", request->to_value()}},
                     .is_by_rule = channel.is_by_rule()};
    // A dry run writes nothing, but one of a download still reads.
    if (!request->is_dry_run || !request->from.empty()) {
      Result<UniqueFd> reports = watch_copy(channel, *request);
      if (!reports) return done(fail(reports.error()));
      task.params.set("reports", true);
      task.descriptors.push_back(*std::move(reports));
    }
    if (request->source.empty()) return node_.channels.start_task(std::move(task), std::move(done));
    links_.connect(request->source, channel.params["ticket"],
                   [this, task = std::move(task), done = std::move(done)](Result<UniqueFd> source) mutable {
                     if (!source) return done(fail(source.error()));
                     task.descriptors.insert(task.descriptors.begin(), *std::move(source));
                     node_.channels.start_task(std::move(task), std::move(done));
                   });
  }

  /// Returns the socket for the task's CopyReporter.
  Result<UniqueFd> watch_copy(const ChannelRequest& channel, const CopyRequest& request) {
    auto ends = socket_pair();
    if (!ends) return fail(ends.error());
    AuditEvent event;
    event.caller = channel.caller;
    event.action = request.from.empty() ? "files.write" : "files.read";
    event.object = channel.node;
    event.params.set("id", channel.id);
    if (!channel.user.empty()) event.params.set("as", channel.user);
    const std::uint64_t number = ++last_;
    copies_[number] = std::make_unique<WatchedCopy>(loop_, std::move(ends->first), std::move(event),
                                                    [this, number] { read_report(number, false); });
    return std::move(ends->second);
  }

  /// Reads until the socket is empty, because the channel buffers its input. The task sends a few hundred messages at once at most.
  void read_report(std::uint64_t number, bool is_last_look) {
    WatchedCopy& copy = *copies_.at(number);
    while (!copy.report.has_ended()) {
      const Result<std::optional<ChannelFrame>> received = copy.task.try_receive();
      if (!received) break;
      const std::optional<ChannelFrame>& frame = *received;
      if (!frame && !is_last_look) return;
      if (!frame) break;
      copy.report.take(frame->message().value_or(Value()));
    }
    if (copy.report.is_worth_a_record()) {
      copy.event.outcome = copy.report.outcome();
      copy.report.describe_in(copy.event.params);
      node_.audit.record(copy.event);
    }
    copies_.erase(number);
  }

  NodeContext& node_;
  Loop& loop_;
  PieceLinks links_;
  std::map<std::uint64_t, std::unique_ptr<WatchedCopy>> copies_;
  std::uint64_t last_ = 0;
};

}  // namespace

Installed install_files(NodeContext& node, Loop& loop) { return std::make_unique<FilesFeature>(node, loop); }

}  // namespace p2p
