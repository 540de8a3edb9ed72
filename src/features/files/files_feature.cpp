#include "files/files_feature.hpp"

#include "files/copy_request.hpp"
#include "files/piece_links.hpp"
#include "model/rights.hpp"

namespace p2p {
namespace {

class FilesFeature final : public Feature {
 public:
  explicit FilesFeature(NodeContext& node) : node_(node), links_(node) {
    node.peers.accept(pieces_route, std::bind_front(&PieceLinks::accept, &links_));
    node.channels.add({.name = "files",
                       .open = std::bind_front(&FilesFeature::open, this),
                       .prepare = std::bind_front(&FilesFeature::add_ticket, this),
                       .admit = std::bind_front(&FilesFeature::admit, this),
                       .may_open_twice = true});
  }

  void begin_stop() override { links_.close_all(); }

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
    if (request->source.empty()) return node_.channels.start_task(std::move(task), std::move(done));
    links_.connect(request->source, channel.params["ticket"],
                   [this, task = std::move(task), done = std::move(done)](Result<UniqueFd> source) mutable {
                     if (!source) return done(fail(source.error()));
                     task.descriptors.push_back(*std::move(source));
                     node_.channels.start_task(std::move(task), std::move(done));
                   });
  }

  NodeContext& node_;
  PieceLinks links_;
};

}  // namespace

Installed install_files(NodeContext& node) { return std::make_unique<FilesFeature>(node); }

}  // namespace p2p
