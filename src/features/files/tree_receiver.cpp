#include "files/tree_receiver.hpp"

#include <map>

#include <poll.h>

#include "base/interrupted.hpp"
#include "files/file_names.hpp"
#include "files/pieces.hpp"

namespace p2p {
namespace {

class TreeReceiver {
 public:
  TreeReceiver(Channel& channel, const ReceiveOptions& options, const CopyListener* listener,
               Channel* other_node)
      : channel_(channel),
        options_(options),
        listener_(listener != nullptr ? *listener : replying_listener()),
        other_node_(other_node),
        writer_(options, listener_) {}

  Result<void> run() {
    Result<void> received = receive_all();
    if (incoming_) incoming_->suspend();
    writer_.commit();
    return received ? channel_.send(Channel::Type::end) : received;
  }

 private:
  using Op = CopyMessage::Op;
  struct Offer {
    PlacedOffer placed;
    std::string sender_path;  ///< as it was offered
  };

  CopyListener replying_listener() {
    return {.on_result = [this](const CopyMessage& result, const std::string& diff) {
      if (options_.on_reply) options_.on_reply(result);
      if (!diff.empty()) channel_.queue(Channel::Type::data, diff);
      reply(result);
    }};
  }

  void reply(const CopyMessage& message) { channel_.queue(message.to_value()); }

  Result<void> receive_all() {
    while (true) {
      const Result<ChannelFrame> frame = next_frame();
      if (!frame) return fail(frame.error());
      if (frame->type == Channel::Type::end)
        return offers_.empty() && !current_ ? Result<void>() : unexpected_copy_message();
      if (frame->type == Channel::Type::data) {
        if (auto taken = take_data(frame->body); !taken) return taken;
        continue;
      }
      const Result<CopyMessage> message = CopyMessage::parse(*frame);
      if (!message) return fail(message.error());
      if (auto taken = current_ ? end_file(*current_, *message) : take(*message); !taken) return taken;
    }
  }

  /// Replies are collected while more input is waiting, and must leave at once during a file, which they may stop.
  Result<ChannelFrame> next_frame() {
    if (pollfd watched{options_.interrupt, POLLIN, 0}; options_.interrupt >= 0 && ::poll(&watched, 1, 0) > 0)
      return fail(interrupted_error());
    if (channel_.queued() < copy_piece_size / 32 && (!current_ || incoming_)) {
      const auto frame = channel_.try_receive();
      if (!frame) return fail(frame.error());
      if (const std::optional<ChannelFrame>& whole = *frame) return *whole;
    }
    if (auto flushed = channel_.flush(); !flushed) return fail(flushed.error());
    return channel_.receive();
  }

  Result<void> take(const CopyMessage& message) {
    if (message.op == Op::folder || message.op == Op::link || message.op == Op::file)
      return take_offer(message);
    if (message.op == Op::problem) {
      listener_.on_result({.op = Op::failed, .text = message.text}, {});
      return {};
    }
    if (message.op == Op::warning) {
      listener_.on_warning(message.text);
      return {};
    }
    auto found = offers_.extract(message.id);
    if (found.empty()) return unexpected_copy_message();
    const PlacedOffer& offer = found.mapped().placed;
    if (message.op == Op::same)
      report(offer, writer_.keep_entry(offer, offer.old_sha256));
    else if (message.op == Op::differs && options_.is_dry_run)
      report(offer, writer_.would_replace(offer));
    else if (message.op == Op::abort)
      report(offer, fail(Errc::unavailable, message.text));
    else if (message.op == Op::begin && message.offset <= offer.size.value_or(0))
      begin_file(offer, message.offset);
    else if (message.op == Op::fetch && message.offset <= offer.size.value_or(0))
      return fetch_file(found.mapped(), message);
    else
      return unexpected_copy_message();
    return {};
  }

  Result<void> take_offer(const CopyMessage& message) {
    Result<PlacedOffer> placed = writer_.place(message);
    if (!placed) return fail(placed.error());
    PlacedOffer& offer = *placed;
    if (offer.op != Op::file) {
      report(offer, offer.op == Op::folder ? writer_.add_folder(offer) : writer_.add_link(offer));
      return {};
    }
    if (offers_.size() >= max_open_offers || offers_.contains(offer.id)) return unexpected_copy_message();
    ask_for({std::move(offer), message.path}, {});
    return {};
  }

  void ask_for(Offer offer, const std::string& why) {
    Result<CopyMessage> wanted = writer_.examine(offer.placed);
    if (!wanted) return give_up(offer.placed, wanted.error());
    offer.placed.old_sha256 = wanted->sha256;
    if (wanted->op != Op::settled) offers_.emplace(wanted->id, std::move(offer));
    wanted->text = why;
    reply(*wanted);
  }

  void begin_file(const PlacedOffer& offer, std::uint64_t offset) {
    current_ = offer;
    auto file = writer_.begin_file(offer, offset);
    if (!file) return give_up(offer, file.error());
    incoming_ = *std::move(file);
  }

  Result<void> take_data(std::string_view bytes) {
    if (!current_) return unexpected_copy_message();
    if (!incoming_) return {};
    listener_.on_bytes(bytes.size(), false);
    if (auto added = incoming_->add(bytes); !added) give_up(*current_, added.error());
    return {};
  }

  Result<void> end_file(const CopyMessage& offer, const CopyMessage& last) {
    if (last.op != Op::end && last.op != Op::abort) return unexpected_copy_message();
    if (incoming_) {
      const Result<void> verified =
          last.op == Op::end ? writer_.verify(*incoming_, last) : fail(Errc::unavailable, last.text);
      report(offer, verified ? writer_.finish_file(*incoming_, last) : verified);
    }
    incoming_.reset();
    current_.reset();
    return {};
  }

  /// When the other node fails, the sender is asked for this file and for all that follow.
  Result<void> fetch_file(const Offer& offer, const CopyMessage& order) {
    auto file = writer_.begin_file(offer.placed, order.offset);
    if (!file) {
      give_up(offer.placed, file.error());
      return {};
    }
    incoming_ = *std::move(file);
    Result<void> written, told;
    const auto take_piece = [&](std::string_view piece) {
      written = incoming_->add(piece);
      told = channel_.send(CopyMessage{.op = Op::progress, .size = piece.size()}.to_value());
      return written ? told : written;
    };
    Result<void> fetched =
        other_node_ != nullptr
            ? fetch_pieces(*other_node_, offer.sender_path, order, take_piece)
            : fail(Errc::unavailable, "the connection to the node that has the file was closed");
    if (!told) return told;
    if (!fetched && written) incoming_->suspend();
    if (fetched) fetched = writer_.verify(*incoming_, order);
    if (fetched) written = writer_.finish_file(*incoming_, order);
    incoming_.reset();
    if (!fetched) other_node_ = nullptr;
    if (!written)
      give_up(offer.placed, written.error());
    else if (!fetched)
      ask_for(offer, fetched.error().message());
    else
      reply({.op = Op::settled, .id = order.id});
    return {};
  }

  /// Also tells the sender to stop. What has been written is removed, because the disk may be full.
  void give_up(const CopyMessage& offer, const Error& error) {
    incoming_.reset();
    reply({.op = Op::settled, .id = offer.id});
    report(offer, fail(error));
  }

  void report(const CopyMessage& offer, const Result<void>& outcome) {
    if (outcome) return;
    listener_.on_result(
        {.op = Op::failed, .path = writer_.full_path(offer.path), .text = outcome.error().message()}, {});
  }

  Channel& channel_;
  const ReceiveOptions& options_;
  const CopyListener listener_;
  Channel* other_node_;
  TreeWriter writer_;
  std::map<std::uint64_t, Offer> offers_;   // for which the sender has to reply
  std::optional<PlacedOffer> current_;      // the offer between `begin` and `end`
  std::unique_ptr<IncomingFile> incoming_;  // null once it has failed
};

}  // namespace

Result<void> receive_tree(Channel& channel, const ReceiveOptions& options, const CopyListener* listener,
                          Channel* other_node) {
  return TreeReceiver(channel, options, listener, other_node).run();
}

Result<void> receive_stream(Channel& channel, const PieceReader::OnPiece& on_piece) {
  using Op = CopyMessage::Op;
  Sha256 sum;
  bool is_verified = false;
  while (true) {
    const Result<ChannelFrame> frame = channel.receive();
    if (!frame) return fail(frame.error());
    if (frame->type == Channel::Type::end && is_verified) return channel.send(Channel::Type::end);
    if (is_verified) return unexpected_copy_message();
    if (frame->type == Channel::Type::data) {
      sum.add(frame->body);
      if (auto taken = on_piece(frame->body); !taken) return taken;
      continue;
    }
    const Result<CopyMessage> message = CopyMessage::parse(*frame);
    if (!message) return fail(message.error());
    if (message->op == Op::problem || message->op == Op::abort)
      return fail(Errc::unavailable, shown_bytes(message->text));
    if (message->op == Op::file && message->id == 1) {
      if (auto sent = channel.send(CopyMessage{.op = Op::want, .id = 1}.to_value()); !sent) return sent;
    } else if (message->op == Op::end) {
      is_verified = message->sha256 == finish_as_hex(sum);
      if (!is_verified)
        return fail(
            Errc::conflict,
            "the SHA-256 of the received data differs from that of the source file; copy the file again");
    } else if (message->op != Op::begin && message->op != Op::warning) {
      return fail(Errc::invalid_params,
                  "only a single file can be copied to standard output; name one file as the source, or copy "
                  "to a folder");
    }
  }
}

}  // namespace p2p
