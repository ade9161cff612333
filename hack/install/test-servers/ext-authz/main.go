// A server of Envoy's external authorization protocol, made of grpc-go and the types that Envoy generates.
// It prints its port, and then each CheckRequest as one line of JSON. It takes the CheckResponse, as JSON, from the
// header `x-response` of the checked request, so that a test can ask for any response. Without that header, the call fails.
package main

import (
	"context"
	"fmt"
	"log"
	"net"

	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"
)

type server struct {
	auth.UnimplementedAuthorizationServer
}

func (server) Check(_ context.Context, request *auth.CheckRequest) (*auth.CheckResponse, error) {
	if err := request.ValidateAll(); err != nil {
		return nil, err
	}
	line, err := protojson.Marshal(request)
	if err != nil {
		return nil, err
	}
	fmt.Println(string(line))
	response := &auth.CheckResponse{}
	wanted := request.GetAttributes().GetRequest().GetHttp().GetHeaders()["x-response"]
	return response, protojson.Unmarshal([]byte(wanted), response)
}

func main() {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(listener.Addr().(*net.TCPAddr).Port)
	service := grpc.NewServer()
	auth.RegisterAuthorizationServer(service, server{})
	log.Fatal(service.Serve(listener))
}
