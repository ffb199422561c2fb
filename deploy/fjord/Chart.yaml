apiVersion: v2
name: fjord
description: WebRTC media server cluster
type: application
version: 0.3.0
appVersion: dev
kubeVersion: ">=1.27.0-0"
home: https://github.com/fjord-media/fjord
sources: [https://github.com/fjord-media/fjord]
