listener/default/*:80:
  from: Fleet//default
  port: 80
