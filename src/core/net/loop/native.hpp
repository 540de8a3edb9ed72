// The Asio side of a Loop, for the files of net and others that src/floorplan.json allows to use Asio.
#pragma once

#ifndef BOOST_ASIO_NO_DEPRECATED
#define BOOST_ASIO_NO_DEPRECATED
#endif

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "base/endpoint.hpp"
#include "net/loop/loop.hpp"

namespace p2p {

struct Loop::Native {
  explicit Native(bool with_pool) : has_pool(with_pool) {}

  boost::asio::io_context io{1};  // one thread runs it; others may post
  const bool has_pool;
};

/// The concrete executor: any_io_executor would cost a virtual call and an allocation for each operation.
using LoopExecutor = boost::asio::io_context::executor_type;

[[nodiscard]] inline boost::asio::ip::tcp::endpoint native_endpoint(const Endpoint& at) {
  const auto& a = at.address;
  if (at.v6) return {boost::asio::ip::address_v6(a), at.port};
  return {boost::asio::ip::address_v4({a[0], a[1], a[2], a[3]}), at.port};
}

}  // namespace p2p
