package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"os"
	"strings"
	"time"
)

func main() {
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(must(os.ReadFile(os.Getenv("CAUCUS_CA_FILE"))))
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.TLSClientConfig = &tls.Config{RootCAs: authorities}
	client := http.Client{Transport: transport, Timeout: 10 * time.Second}
	token := strings.TrimSpace(string(must(os.ReadFile(os.Getenv("CAUCUS_TOKEN_FILE")))))

	call := func(method, path, body string) (answer map[string]any) {
		request := must(http.NewRequest(method, os.Getenv("CAUCUS_ENDPOINT")+path, strings.NewReader(body)))
		request.Header.Set("Authorization", "Bearer "+token)
		request.Header.Set("Content-Type", "application/json")
		response := must(client.Do(request))
		defer response.Body.Close()
		if json.NewDecoder(response.Body).Decode(&answer) != nil || response.StatusCode != http.StatusOK {
			log.Fatalln(response.Status, answer["detail"])
		}
		return answer
	}

	call("POST", "/api/write", `{"key": "greeting", "value": "hello from go"}`)
	fmt.Println(call("GET", "/api/consistent_read/greeting", "")["value"])
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
