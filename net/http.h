// HTTP, for services and their clients. The guide is docs/guide/http.md.
//
//   net::HttpServer server;
//   server.get("/hello/{name}", [](net::HttpRequest& request) -> net::HttpResponse {
//     return "hello, " + request.parameter("name") + "\n";
//   });
//   co_await server.serve(listener);
#pragma once

#include <coracle/net/http_client.h>
#include <coracle/net/http_files.h>
#include <coracle/net/http_form.h>
#include <coracle/net/http_message.h>
#include <coracle/net/http_request.h>
#include <coracle/net/http_server.h>
#include <coracle/net/percent_encode.h>
#include <coracle/net/websocket.h>
